# Takes a fleet's snapshot every day (docs/operate/apply.md). "holdfast deploy" adds its settings and its store.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: holdfast-snapshot
spec:
  schedule: "@daily"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A run that hangs must not block the next day's.
      activeDeadlineSeconds: 72000
      # About 90 minutes: after a power cut the nodes may come back later than this cluster.
      backoffLimit: 14
      podFailurePolicy:
        rules:
          # The snapshot is stored, but not whole. Repetitions would fill the store.
          - action: FailJob
            onExitCodes: { operator: In, values: [9] }
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 10001
            runAsGroup: 10001
            fsGroup: 10001
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: job
              image: holdfast
              args: [snapshots, run, --config, /etc/holdfast-snapshot/snapshots.json]
              # For the AWS_ variables.
              envFrom:
                - secretRef: { name: holdfast-snapshot-env, optional: true }
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
              resources:
                requests: { cpu: 100m, memory: 256Mi }
                limits: { memory: 2Gi }
              volumeMounts:
                - { name: config, mountPath: /etc/holdfast-snapshot, readOnly: true }
                - { name: tmp, mountPath: /tmp }
          volumes:
            - name: config
              secret: { secretName: holdfast-snapshot }
            - name: tmp
              emptyDir: {}
