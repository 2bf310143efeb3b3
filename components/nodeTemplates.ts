import { extname } from 'node:path';
import * as proxmox from '@muhlba91/pulumi-proxmoxve';
import * as pulumi from '@pulumi/pulumi';
import * as talos from '@pulumiverse/talos';
import type { ClusterAccess } from '@prox-ops/operations/runtime/contract/contract';
import { memoize } from 'es-toolkit/function/memoize';
import { hasSecureBoot, ownImageOf } from '../config/nodes/images';
import { TEMPLATE_DISK } from '../config/nodes/placement';
import { describeImage, type TemplatePlan } from '../config/plan';
import type { StackConfig, Variant } from '../config/schema';
import { Component } from './component';
import type { VmGuards } from './lifecycle/vmGuards';
import { DELETES_ONLY_ITSELF, ignoredTags, tagsWithOwnership } from './nodeVm';
import { placeOf } from '../config/nodes/placement';
import { BUILT_IN_VARIANTS, schematicText } from '../config/nodes/variants';
import { templateDiskSlot, templateScsiHardware } from '../config/nodes/vmArguments';
import { DeletionGuard } from './lifecycle/deletionGuard';
import type { OwnerGuards } from './lifecycle/ownerGuards';
import type { TalosSecrets } from './talosSecrets';

/** What the templates and the nodes of a cluster are built with. */
export interface SharedArgs {
  config: StackConfig;
  secrets: TalosSecrets;
  access: pulumi.Output<ClusterAccess>;
  guards: VmGuards;
  ownerGuards: OwnerGuards;
  proxmox: proxmox.Provider;
  talos: talos.Provider;
}

type NodeTemplatesArgs = SharedArgs & { templates: TemplatePlan[] };

/** Seconds. All hosts download at once over one line, and a cancelled download starts again at zero. */
const DOWNLOAD_TIMEOUT = 6 * 3600;

/** Schematics, their images on each host that needs them, and template VMs, for both release slots. */
export class NodeTemplates extends Component<NodeTemplatesArgs> {
  private readonly images = new Map<string, proxmox.download.File>();
  private readonly templates = new Map<string, proxmox.VmLegacy>();

  constructor(name: string, args: NodeTemplatesArgs, opts?: pulumi.ComponentResourceOptions) {
    super('prox-ops:template:NodeTemplates', name, args, opts);
    for (const template of args.templates) this.describe(template);
    this.registerOutputs({});
  }

  /** The VM of a template. The first call adds it to the program. */
  describe(template: TemplatePlan): proxmox.VmLegacy {
    const known = this.templates.get(template.key);
    if (known) return known;
    const vm = this.createTemplate(template);
    this.templates.set(template.key, vm);
    this.guard(template, vm);
    return vm;
  }

  /** Both release slots share a schematic, because extensions depend only on the variant. */
  readonly schematicId = memoize((variant: Variant): pulumi.Output<string> => {
    const schematic = schematicText(this.args.config, variant);
    // An update in place would keep the old id, and nodes use only the id.
    const options = { parent: this, provider: this.args.talos, replaceOnChanges: ['schematic'] };
    return new talos.imagefactory.Schematic(`schematic-${variant}`, { schematic }, options).id;
  });

  /** The template VM, as a dependency of its nodes. They are cloned by its fixed id. */
  template(key: string): pulumi.Resource {
    const template = this.templates.get(key);
    if (!template) throw new Error(`no template ${key} is planned`);
    return template;
  }

  /** The templates of both release slots. */
  all(): pulumi.Resource[] {
    return [...this.templates.values()];
  }

  /** Slots with the same Talos release share the image, because its file name is the same. */
  private image(template: TemplatePlan): proxmox.download.File {
    const digest = ownImageOf(this.args.config, template)?.disk?.sha256.slice(0, 12);
    const key = [template.host, template.variant, template.release.talos, digest ?? []].flat().join('-');
    const image = this.images.get(key) ?? this.createImage(key, template);
    this.images.set(key, image);
    return image;
  }

  /** The name of the file is unique for each image. */
  private source(template: TemplatePlan): Pick<proxmox.download.FileArgs, 'fileName' | 'url'> {
    const { config } = this.args;
    const { variant, release } = template;
    const disk = ownImageOf(config, template)?.disk;
    if (disk) {
      const fileName = `talos-${release.talos}-${disk.sha256.slice(0, 12)}.${variant}${extname(disk.url)}`;
      const verified = { checksum: disk.sha256, checksumAlgorithm: 'sha256' };
      return { fileName, url: disk.url, ...verified };
    }
    const id = this.schematicId(variant);
    // Another default would rebuild the templates of existing clusters.
    const format = config.talos.imageFormat ?? 'raw';
    const signed = hasSecureBoot(config, variant) ? '-secureboot' : '';
    // Two variants may have the same schematic.
    const ending = BUILT_IN_VARIANTS.includes(variant) && !signed ? format : `${variant}${signed}.${format}`;
    return {
      fileName: pulumi.interpolate`talos-${release.talos}-${id.apply((full) => full.slice(0, 12))}.${ending}`,
      // Uncompressed, because Proxmox cannot unpack the factory's .xz format.
      url: pulumi.interpolate`${config.talos.imageFactory}/image/${id}/${release.talos}/nocloud-amd64${signed}.${format}`,
    };
  }

  private createImage(key: string, template: TemplatePlan): proxmox.download.File {
    const { config, guards } = this.args;
    const { host } = template;
    return new proxmox.download.File(
      `image-${key}`,
      {
        nodeName: host,
        datastoreId: placeOf(config, { host }, 'imageStorage'),
        contentType: 'import',
        ...this.source(template),
        uploadTimeout: DOWNLOAD_TIMEOUT,
        // With true, a changed size at the factory would replace a file that templates still import from.
        overwrite: false,
      },
      { parent: this, provider: this.args.proxmox, hooks: guards.image, ignoreChanges: ['uploadTimeout'] },
    );
  }

  private hasImage(template: TemplatePlan): pulumi.ResourceHook {
    const { config, guards } = this.args;
    const { host } = template;
    const { fileName, url } = this.source(template);
    const sha256 = ownImageOf(config, template)?.disk?.sha256;
    const storage = placeOf(config, { host }, 'imageStorage');
    const image = pulumi
      .all([fileName, url])
      .apply(([file = '', from]) => ({ host, storage, file, url: from, sha256 }));
    return guards.hasImage(`template-${template.key}`, image);
  }

  private guard({ key, name, found }: TemplatePlan, vm: proxmox.VmLegacy): void {
    // An adopted template keeps the name that it has.
    const guarded = (found ? vm.name : pulumi.output(name)).apply((own) => ({ kind: 'template' as const, name: own }));
    new DeletionGuard(`template-${key}`, { vm: vm.id, guarded, access: this.args.access }, { parent: this });
  }

  private createTemplate(template: TemplatePlan): proxmox.VmLegacy {
    const { config, guards, ownerGuards, secrets } = this.args;
    // The image of an adopted template no longer exists.
    const image = template.found ? undefined : this.image(template);
    const disk = templateDiskSlot(config, template);
    const built = pulumi.output(ownImageOf(config, template)?.installer ?? this.schematicId(template.variant));
    return new proxmox.VmLegacy(
      `template-${template.key}`,
      {
        vmId: template.vmId,
        nodeName: template.host,
        name: template.name,
        description: built.apply((id) => describeImage(template.release.talos, id)),
        tags: tagsWithOwnership(['prox-ops', 'template'], secrets.owner, template.vmId),
        template: true,
        started: false,
        onBoot: false,
        ...DELETES_ONLY_ITSELF,
        machine: 'q35',
        scsiHardware: templateScsiHardware(config, template),
        bootOrders: [disk],
        cpu: { cores: 2, type: config.proxmox.cpuType },
        memory: { dedicated: 2048 },
        operatingSystem: { type: 'l26' },
        serialDevices: [{ device: 'socket' }],
        vga: { type: 'serial0' },
        networkDevices: [{ bridge: placeOf(config, template, 'bridge') }],
        // Without this, the provider treats the empty drive as a datastore when it clones to another host.
        cdrom: { fileId: 'none', interface: 'ide3' },
        disks: [
          {
            interface: disk,
            datastoreId: placeOf(config, template, 'storage'),
            size: TEMPLATE_DISK,
            ...(image && { importFrom: image.id }),
          },
        ],
      },
      {
        parent: this,
        provider: this.args.proxmox,
        deleteBeforeReplace: true,
        // The provider would "update" a template to another image and keep the old one: the description names the image.
        replaceOnChanges: ['description', 'disks[0].importFrom', 'disks[0].datastoreId', 'disks[0].interface'],
        ignoreChanges: ['disks[0].speed', ...(template.found?.keep ?? []), ...ignoredTags(template.vmId)],
        dependsOn: image ? [image] : [],
        hooks: {
          beforeUpdate: [...(guards.vm.beforeUpdate ?? []), ownerGuards.beforeVm],
          beforeCreate: [...(guards.vm.beforeCreate ?? []), ...(image ? [this.hasImage(template)] : [])],
        },
      },
    );
  }
}
