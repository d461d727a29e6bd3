# One node of a fleet. Whoever runs a cluster has the nodes in it, so give each node a cluster of its own, in another
# region and in other hands. ../example shows what a node adds.
apiVersion: v1
kind: Service
metadata:
  name: holdfast
spec:
  # People and the other nodes are outside of this cluster.
  type: LoadBalancer
  # Keeps their addresses, which the node's limits are for.
  externalTrafficPolicy: Local
  selector: { app: holdfast }
  # Doctor, a readmission and a restore must reach a node that is not ready, and no other pod could answer.
  publishNotReadyAddresses: true
  ports:
    - { name: public, port: 443, targetPort: public }
---
apiVersion: v1
kind: Service
metadata:
  name: holdfast-peer
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  selector: { app: holdfast }
  # A node that starts is ready only when others have answered it, and the others may be starting too.
  publishNotReadyAddresses: true
  ports:
    - { name: peer, port: 8444, targetPort: peer }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: holdfast
spec:
  serviceName: holdfast-peer
  # Two processes would take the token from each other.
  replicas: 1
  selector:
    matchLabels: { app: holdfast }
  template:
    metadata:
      labels: { app: holdfast }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        # Both containers are in this group, which may use the core's socket. On a ReadWriteOncePod volume, it needs
        # Kubernetes 1.32.
        fsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      initContainers:
        # Anybody in the pod may write to the top of a volume, so the sockets get a folder of their own.
        - name: sockets
          image: holdfast
          command: [install, -d, -m, "0750", /run/holdfast]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: run, mountPath: /run }
        # The only container with the PIN and the token. As a sidecar, it stops after the server. It has
        # no probe, because after a restart the custodians may have to come again.
        - name: core
          image: holdfast
          args: [node, core, --config, /etc/holdfast/node.json]
          restartPolicy: Always
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          resources:
            requests: { cpu: 500m, memory: 256Mi }
            limits: { memory: 2Gi }
          volumeMounts:
            - { name: config, mountPath: /etc/holdfast, readOnly: true }
            - { name: data, mountPath: /var/lib/holdfast }
            - { name: run, mountPath: /run }
            - { name: core-tmp, mountPath: /tmp }
            # The pod's own /dev/shm is open to the server.
            - { name: core-tmp, mountPath: /dev/shm }
      containers:
        # The server.
        - name: node
          image: holdfast
          args: [node, server, --config, /etc/holdfast/node.json]
          ports:
            - { name: public, containerPort: 8443 }
            - { name: peer, containerPort: 8444 }
            - { name: metrics, containerPort: 9464 }
          securityContext:
            runAsUser: 10002
            runAsGroup: 10002
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          # This address answers from the start, and needs neither the core nor the HSM. The public one needs both for
          # each TLS handshake.
          startupProbe:
            httpGet: { path: /health, port: metrics }
            periodSeconds: 5
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /health, port: metrics }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Without TLS, so that a node whose token is away can say so.
          readinessProbe:
            httpGet: { path: /ready, port: metrics }
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            requests: { cpu: 500m, memory: 256Mi }
            limits: { memory: 2Gi }
          volumeMounts:
            - { name: config, mountPath: /etc/holdfast, readOnly: true }
            - { name: tls, mountPath: /etc/holdfast-tls, readOnly: true }
            # Only the store. The token's files are beside it.
            - { name: data, subPath: data, mountPath: /var/lib/holdfast-server }
            - { name: run, mountPath: /run, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: config
          configMap: { name: holdfast }
        - name: tls
          secret: { secretName: holdfast-tls }
        # The sockets of the core and of the custodians.
        - name: run
          emptyDir: { medium: Memory, sizeLimit: 1Mi }
        - name: core-tmp
          emptyDir: { medium: Memory, sizeLimit: 64Mi }
        - name: tmp
          emptyDir: { medium: Memory, sizeLimit: 64Mi }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOncePod]
        resources:
          requests: { storage: 20Gi }
---
# Metrics tell how many people use the vault and when: only pods with this label may read them.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: holdfast
spec:
  podSelector:
    matchLabels: { app: holdfast }
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: public }, { port: peer }]
    - ports: [{ port: metrics }]
      from:
        - namespaceSelector: {}
          podSelector:
            matchLabels: { holdfast-metrics: "yes" }
---
apiVersion: v1
kind: Service
metadata:
  name: holdfast-metrics
  labels: { app: holdfast }
  annotations: { prometheus.io/scrape: "true", prometheus.io/port: "9464" }
spec:
  clusterIP: None
  selector: { app: holdfast }
  # The metrics say why a node is not ready.
  publishNotReadyAddresses: true
  ports:
    - { name: metrics, port: 9464, targetPort: metrics }
