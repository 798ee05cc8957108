# A clock and three servers: kubectl apply -f deploy/kubernetes.yaml
# First make the secret: kubectl create secret generic jwp --from-literal=secret="$(openssl rand -hex 16)"
# Clients connect to jwp-client:3781. All pods pass the Pod Security level "restricted".
apiVersion: v1
kind: ConfigMap
metadata:
  name: jwp
data:
  # Shared by all servers. Settings that depend on a pod's name or namespace are in its command below.
  server.yaml: |
    lp: 3781
    clock: jwp-clock:3779
    data: /data
---
apiVersion: v1
kind: Service
metadata:
  name: jwp-client
spec:
  # Only ready pods: those that are in the tree, have caught up and are not draining.
  selector: { app: jwp }
  ports:
    - { name: clients, port: 3781 }
---
# Gives each pod its DNS name. Not for clients.
apiVersion: v1
kind: Service
metadata:
  name: jwp
spec:
  clusterIP: None
  # Servers must reach each other before they are ready.
  publishNotReadyAddresses: true
  selector: { app: jwp }
  ports:
    - { name: servers, port: 3781 }
---
apiVersion: v1
kind: Service
metadata:
  name: jwp-clock
spec:
  selector: { app: jwp-clock }
  ports:
    - { name: clock, port: 3779 }
---
# The clock needs no disruption budget, because ordering continues without it.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: jwp
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: jwp }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: jwp-clock
spec:
  serviceName: jwp-clock
  replicas: 1
  selector:
    matchLabels: { app: jwp-clock }
  template:
    metadata:
      labels: { app: jwp-clock }
    spec:
      automountServiceAccountToken: false
      # Service link variables would begin with JWP_, like the options.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: clock
          image: jwp
          imagePullPolicy: IfNotPresent
          args: [clock, -lp, '3779', --data, /data]
          env:
            - { name: NODE_OPTIONS, value: --max-old-space-size=128 }
          ports: [{ containerPort: 3779 }]
          resources:
            requests: { cpu: 100m, memory: 256Mi }
            limits: { memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          readinessProbe:
            httpGet: { path: /healthz, port: 3779 }
          livenessProbe:
            tcpSocket: { port: 3779 }
            initialDelaySeconds: 10
          volumeMounts:
            - { name: secret, mountPath: /etc/jwp-secret, readOnly: true }
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
      volumes:
        # Each key of the Secret is a file, such as a token or a TLS key. 288 is mode 0440: JWP refuses the default,
        # 0644, and reads the files as a member of fsGroup.
        - { name: secret, secret: { secretName: jwp, defaultMode: 288 } }
        - { name: tmp, emptyDir: {} }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 1Gi } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: jwp
spec:
  serviceName: jwp
  # Further replicas join the three peers. For fewer, shorten the list below.
  replicas: 3
  # A new cluster starts only once all peers are up.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: jwp }
  template:
    metadata:
      labels: { app: jwp }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          # Preferred, so that a cluster with fewer than three nodes can start all peers.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app: jwp }
      # Covers the preStop pause, plus two seconds for the shutdown.
      terminationGracePeriodSeconds: 15
      containers:
        - name: server
          image: jwp
          imagePullPolicy: IfNotPresent
          # Redirects and server lists name pods, so the advertised names must resolve in every namespace.
          command:
            - sh
            - -c
            - >-
              pods="jwp.$NAMESPACE.svc";
              for name in jwp-client jwp "$HOSTNAME.jwp"; do
              hosts="$hosts,$name,$name.$NAMESPACE,$name.$NAMESPACE.svc,$name.$NAMESPACE.svc.cluster.local"; done;
              exec jwp server --config /etc/jwp/server.yaml -lh "$HOSTNAME.$pods" --name "$HOSTNAME"
              --allow-host "${hosts#,}${PUBLIC_HOSTS:+,$PUBLIC_HOSTS}"
              --peers "jwp-0.$pods:3781,jwp-1.$pods:3781,jwp-2.$pods:3781" $JWP_FLAGS
          env:
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: JWP_SECRET
              valueFrom: { secretKeyRef: { name: jwp, key: secret } }
            # For jwp tree and jwp doctor in the pod.
            - name: JWP_PARENT_SECRET
              valueFrom: { secretKeyRef: { name: jwp, key: secret } }
            # Comma-separated names by which clients outside Kubernetes reach the servers.
            - { name: PUBLIC_HOSTS, value: '' }
            # Half of the memory limit: the log and socket buffers live outside the heap.
            - { name: NODE_OPTIONS, value: --max-old-space-size=1024 }
          ports: [{ containerPort: 3781 }]
          # No CPU limit: a throttled server misses its heartbeats.
          resources:
            requests: { cpu: 500m, memory: 2Gi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          # The port opens only after the data folder has been read.
          startupProbe:
            httpGet: { path: /livez, port: 3781 }
            periodSeconds: 2
            failureThreshold: 300
          readinessProbe:
            httpGet: { path: /healthz, port: 3781 }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          # /healthz would also restart a server that waits for its peers, catches up or drains.
          livenessProbe:
            httpGet: { path: /livez, port: 3781 }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            # Lets the client Service remove the pod before its port closes.
            preStop:
              exec: { command: [sleep, '3'] }
          volumeMounts:
            - { name: config, mountPath: /etc/jwp, readOnly: true }
            - { name: secret, mountPath: /etc/jwp-secret, readOnly: true }
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: config, configMap: { name: jwp } }
        # Each key of the Secret is a file, such as a token or a TLS key. 288 is mode 0440: JWP refuses the default,
        # 0644, and reads the files as a member of fsGroup.
        - { name: secret, secret: { secretName: jwp, defaultMode: 288 } }
        - { name: tmp, emptyDir: {} }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        # The default limits need 11 GiB: 10 GiB of history, twice the log's 256 MiB, and 512 MiB that stay free. The
        # rest is for accounts, sessions and the file system itself.
        resources: { requests: { storage: 12Gi } }
