# Three servers, and three pods with a clock and an etcd member each. "jwp init --for kubernetes" writes this file, the
# Secrets' contents and a kustomization. All pods pass the Pod Security level "restricted".
apiVersion: v1
kind: Service
metadata:
  name: jwp-client
spec:
  # Only ready pods: those that can commit, have caught up and are not draining.
  selector: { app: jwp }
  ports:
    - { name: clients, port: 3781 }
    - { name: mqtt, port: 8883, targetPort: 3781 }
---
# For clients outside Kubernetes. The kustomization removes it unless the cluster has a public name.
apiVersion: v1
kind: Service
metadata:
  name: jwp-public
spec:
  type: LoadBalancer
  # Keeps the clients' addresses.
  externalTrafficPolicy: Local
  selector: { app: jwp }
  ports:
    - { name: https, port: 443, targetPort: 3781 }
    - { name: clients, port: 3780, targetPort: 3781 }
    - { name: mqtt, port: 8883, targetPort: 3781 }
---
# Gives each pod its DNS name. Not for clients.
apiVersion: v1
kind: Service
metadata:
  name: jwp
spec:
  clusterIP: None
  # Pods must reach each other before they are ready.
  publishNotReadyAddresses: true
  selector: { app: jwp }
  ports:
    - { name: servers, port: 3781 }
---
apiVersion: v1
kind: Service
metadata:
  name: jwp-clocks
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: jwp-clocks }
  ports:
    - { name: etcd, port: 3777 }
    - { name: etcd-peers, port: 3778 }
    - { name: clock, port: 3779 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: jwp
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: jwp }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: jwp-clocks
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: jwp-clocks }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: jwp-clocks
spec:
  serviceName: jwp-clocks
  replicas: 3
  # etcd starts only once all members are up.
  podManagementPolicy: Parallel
  # A restarted pod has a new address. A rollout goes on only when DNS, which caches for 30 s, has told everybody.
  minReadySeconds: 35
  selector:
    matchLabels: { app: jwp-clocks }
  template:
    metadata:
      labels: { app: jwp-clocks }
    spec:
      automountServiceAccountToken: false
      # Service link variables would begin with JWP_, like the options.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          # Preferred, so that a cluster with fewer than three nodes can start all pods.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app: jwp-clocks }
      initContainers:
        # Waits until an empty member may start, and writes the file that etcd reads.
        - name: etcd-prepare
          image: jwp
          imagePullPolicy: IfNotPresent
          args: [etcd, prepare, /etc/jwp/etcd-$(POD).yaml]
          env:
            - name: POD
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
          resources:
            requests: { cpu: 100m, memory: 256Mi }
            limits: { memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: files, mountPath: /etc/jwp, readOnly: true }
            - { name: data, mountPath: /data }
      containers:
        - name: clock
          image: jwp
          imagePullPolicy: IfNotPresent
          args: [clock, --config, /etc/jwp/clock-$(POD).yaml]
          env:
            - name: POD
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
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
            httpGet: { path: /healthz, port: 3779, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 2
          livenessProbe:
            tcpSocket: { port: 3779 }
            initialDelaySeconds: 10
          volumeMounts:
            - { name: files, mountPath: /etc/jwp, readOnly: true }
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
        - name: etcd
          image: quay.io/coreos/etcd:v3.5.21
          imagePullPolicy: IfNotPresent
          command: [etcd, --config-file, /data/member/etcd.yaml]
          ports: [{ containerPort: 3777 }, { containerPort: 3778 }]
          resources:
            requests: { cpu: 100m, memory: 512Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          # An HTTP probe could not present a certificate.
          readinessProbe:
            exec:
              command:
                - etcdctl
                - --endpoints=https://localhost:3777
                - --cacert=/etc/jwp/etcd-ca.crt
                - --cert=/etc/jwp/etcd.crt
                - --key=/etc/jwp/etcd.key
                - endpoint
                - health
            periodSeconds: 5
            timeoutSeconds: 6
          volumeMounts:
            - { name: files, mountPath: /etc/jwp, readOnly: true }
            - { name: data, mountPath: /data }
      volumes:
        # 288 is mode 0440: JWP refuses the default, 0644, and reads the files as a member of fsGroup.
        - { name: files, secret: { secretName: jwp-clocks, defaultMode: 288 } }
        - { name: tmp, emptyDir: {} }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 2Gi } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: jwp
spec:
  serviceName: jwp
  replicas: 3
  # A new cluster starts only once all peers are up.
  podManagementPolicy: Parallel
  minReadySeconds: 35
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
          # Server lists name pods, so the advertised names must resolve in every namespace.
          args: [server, --config, /etc/jwp/server.yaml, -lh, $(POD).jwp.$(NAMESPACE).svc, --name, $(POD)]
          env:
            - name: POD
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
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
            httpGet: { path: /livez, port: 3781, scheme: HTTPS }
            periodSeconds: 2
            failureThreshold: 300
          readinessProbe:
            httpGet: { path: /healthz, port: 3781, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          # /healthz would also restart a server that waits for its peers, catches up or drains.
          livenessProbe:
            httpGet: { path: /livez, port: 3781, scheme: HTTPS }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            # Lets the client Service remove the pod before its port closes.
            preStop:
              exec: { command: [sleep, '3'] }
          volumeMounts:
            - { name: files, mountPath: /etc/jwp, readOnly: true }
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: files, secret: { secretName: jwp-server, defaultMode: 288 } }
        - { name: tmp, emptyDir: {} }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        # The default limits need 11 GiB: 10 GiB of history, twice the log's 256 MiB, and 512 MiB that stay free. The
        # rest is for accounts, sessions and the file system itself.
        resources: { requests: { storage: 12Gi } }
