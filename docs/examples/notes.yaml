# A web server whose files are on the data disk of home-work-1.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: { name: data-disk }
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: home-work-1-data }
spec:
  storageClassName: data-disk
  capacity: { storage: 10Gi }
  accessModes: [ReadWriteOnce]
  persistentVolumeReclaimPolicy: Retain
  local: { path: /var/mnt/data }
  nodeAffinity:
    required:
      nodeSelectorTerms:
        - matchExpressions: [{ key: kubernetes.io/hostname, operator: In, values: [home-work-1] }]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: notes }
spec:
  storageClassName: data-disk
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 10Gi } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: notes }
spec:
  strategy: { type: Recreate }
  selector: { matchLabels: { app: notes } }
  template:
    metadata: { labels: { app: notes } }
    spec:
      securityContext: { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: web
          image: busybox:1.37.0
          command: [httpd, -f, -p, '8080', -h, /notes]
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          volumeMounts: [{ name: notes, mountPath: /notes }]
      volumes:
        - { name: notes, persistentVolumeClaim: { claimName: notes } }
