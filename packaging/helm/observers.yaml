# An application whose pods are observers of the release "loom" in the same namespace (docs/operate/helm.md).
# It calls AddLoom(builder.Configuration.GetSection("Loom")) and MapLoomProbes(), and listens on port 8080.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 3
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: web
          image: registry.example/web:1
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          # The chart's ConfigMap has the seeds and the token.
          envFrom:
            - configMapRef: {name: loom-observer}
          env:
            # Kubernetes 1.35 gives a pod its node's zone. Before, this is empty, and the observer takes any member.
            - name: Loom__Datacenter
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            - {name: Loom__DataDirectory, value: /var/lib/loom}
            - {name: Loom__PeerTls__CertificateFile, value: /run/loom/peer/observer.crt}
            - {name: Loom__PeerTls__KeyFile, value: /run/loom/peer/observer.key}
            - {name: Loom__PeerTls__TrustedCaFile, value: /run/loom/peer/ca.crt}
          livenessProbe:
            httpGet: {path: /livez, port: 8080}
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: 8080}
            timeoutSeconds: 5
          volumeMounts:
            - {name: replica, mountPath: /var/lib/loom}
            - {name: peer, mountPath: /run/loom/peer, readOnly: true}
      volumes:
        - {name: replica, emptyDir: {}}
        - name: peer
          secret:
            secretName: loom-peer-tls
            items:
              - {key: observer.crt, path: observer.crt}
              - {key: observer.key, path: observer.key}
              - {key: ca.crt, path: ca.crt}
