# For snapshots that go to a folder. Deleting this claim, or its namespace, may delete them all.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: holdfast-snapshots
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: { storage: 100Gi }
