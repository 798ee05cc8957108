# A clock and three servers: kubectl apply -f deploy/kubernetes.yaml
# First make the secret: kubectl create secret generic jwp --from-literal=secret="$(openssl rand -hex 16)"
apiVersion: v1
kind: Service
metadata:
  name: jwp
spec:
  # Servers name each other, and clients are told of each of them: no address stands for all.
  clusterIP: None
  # Also those that look for a parent: others must reach them to give them one.
  publishNotReadyAddresses: true
  selector: { app: jwp }
  ports:
    - { name: clients, port: 3781 }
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
      securityContext: { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000 }
      containers:
        - name: clock
          image: jwp
          imagePullPolicy: IfNotPresent
          args: [clock, -lp, '3779', --data, /data]
          ports: [{ containerPort: 3779 }]
          readinessProbe:
            httpGet: { path: /healthz, port: 3779 }
          volumeMounts: [{ name: data, mountPath: /data }]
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
  replicas: 3
  # They need not wait for one another: each finds its place by itself.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: jwp }
  template:
    metadata:
      labels: { app: jwp }
    spec:
      securityContext: { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000 }
      # A server that leaves hands on what it holds within two seconds.
      terminationGracePeriodSeconds: 10
      containers:
        - name: server
          image: jwp
          imagePullPolicy: IfNotPresent
          # The first one founds the network. The others join it, and later whichever they remember.
          command:
            - sh
            - -c
            - >-
              test "$HOSTNAME" = jwp-0 || join="-rh jwp-0.jwp -rp 3781";
              for name in jwp "$HOSTNAME.jwp"; do
              hosts="$hosts,$name,$name.$NAMESPACE,$name.$NAMESPACE.svc,$name.$NAMESPACE.svc.cluster.local"; done;
              exec jwp server -lp 3781 -lh "$HOSTNAME.jwp" --name "$HOSTNAME" --allow-host "${hosts#,}"
              --clock jwp-clock:3779 --data /data $join
          env:
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: JWP_SECRET
              valueFrom: { secretKeyRef: { name: jwp, key: secret } }
            - name: JWP_PARENT_SECRET
              valueFrom: { secretKeyRef: { name: jwp, key: secret } }
          ports: [{ containerPort: 3781 }]
          readinessProbe:
            httpGet: { path: /healthz, port: 3781 }
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
