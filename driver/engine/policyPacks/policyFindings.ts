import type { EngineEvent } from '@pulumi/pulumi/automation';
import { type ChangeSet, isUsersChange } from '../pulumi/changes';
import type { PolicyFinding } from '../../run/results';
import { splitUrn } from '../../run/urn';
import { withoutColourCodes } from '../pulumi/engine';
import { usersResourceText } from '../state/usersResources';

/** A policy's message about an update. */
export interface PolicyMessage extends PolicyFinding {
  level: 'mandatory' | 'advisory';
}

/** Collects the policies' messages during a preview. */
export class FindingCollector {
  private readonly violations: PolicyMessage[] = [];
  private readonly notes: PolicyMessage[] = [];

  add(event: EngineEvent): void {
    const found = event.policyEvent;
    if (!found) return;
    const text = withoutColourCodes(found.message);
    const [description = '', ...message] = text.split('\n');
    const level = found.enforcementLevel === 'mandatory' ? 'mandatory' : 'advisory';
    const common = { policy: found.policyName, urn: found.resourceUrn };
    // The SDK's message when a policy needs a value that a preview does not know.
    if (/can't run policy .* during preview/.test(text))
      this.notes.push({ ...common, description: '', level: 'advisory', message: text.split('\n').at(-1) ?? text });
    else this.violations.push({ ...common, description, level, message: message.join('\n').trim() });
  }

  get blocks(): boolean {
    return this.violations.some(({ level }) => level === 'mandatory');
  }

  /** The violations, with their nodes. */
  findings(changes: ChangeSet): PolicyMessage[] {
    return withNodes(this.violations, changes);
  }

  /** Policies that can only run during the update. */
  postponed(changes: ChangeSet): PolicyMessage[] {
    return withNodes(this.notes, changes);
  }
}

function withNodes(findings: PolicyMessage[], changes: ChangeSet): PolicyMessage[] {
  const all = changes.all();
  const names = new Set(changes.byNode().keys());
  return findings.map((finding) => {
    const urn = finding.urn || undefined;
    const change = all.find((candidate) => candidate.urn === urn);
    // The user's policy may not name the resource, and no line of the stack file does.
    if (change && isUsersChange(change))
      return { ...finding, urn, node: undefined, message: `${usersResourceText(change)}: ${finding.message}` };
    // A policy for the whole stack begins its message with the node's name.
    const named = /^([^:\s,]+)[:,]/.exec(finding.message)?.[1];
    const node = change?.node ?? (named !== undefined && names.has(named) ? named : undefined);
    return { ...finding, urn: urn && splitUrn(urn).type === 'pulumi:pulumi:Stack' ? undefined : urn, node };
  });
}
