# An evicted pod loses its PIN. So a drain waits until somebody who has called the custodians deletes the pod.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: holdfast
spec:
  maxUnavailable: 0
  selector:
    matchLabels: { app: holdfast }
