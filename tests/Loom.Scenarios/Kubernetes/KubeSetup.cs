using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Loom.Scenarios.Kubernetes;

/// <summary>The files and flags of a kube-apiserver on loopback, with one administrator.</summary>
internal sealed class KubeSetup
{
    private readonly string token = RandomNumberGenerator.GetHexString(32);
    private readonly string directory;
    private readonly int port;
    private readonly string thumbprint;

    public KubeSetup(string directory, int port)
    {
        this.directory = Directory.CreateDirectory(directory).FullName;
        this.port = port;
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new("CN=kube-apiserver", key, HashAlgorithmName.SHA256);
        SubjectAlternativeNameBuilder names = new();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        using X509Certificate2 own = request.CreateSelfSigned(
            DateTimeOffset.UtcNow.AddDays(-1),
            DateTimeOffset.UtcNow.AddDays(2)
        );
        thumbprint = own.Thumbprint;
        File.WriteAllText(this["server.crt"], own.ExportCertificatePem());
        File.WriteAllText(this["server.key"], key.ExportECPrivateKeyPem());
        File.WriteAllText(this["tokens.csv"], $"{token},admin,admin,system:masters\n");
        File.WriteAllText(
            Kubeconfig,
            $$$"""
            apiVersion: v1
            kind: Config
            clusters: [{name: test, cluster: {server: "{{{Url}}}", certificate-authority: "{{{this["server.crt"]}}}"}}]
            users: [{name: admin, user: {token: "{{{token}}}"}}]
            contexts: [{name: test, context: {cluster: test, user: admin}}]
            current-context: test
            """
        );
    }

    public string Url => $"https://127.0.0.1:{port}";

    public string Kubeconfig => this["kubeconfig"];

    public string this[string file] => Path.Combine(directory, file);

    /// <param name="endpoints">The store's members, as URLs or as host:port.</param>
    public string[] Flags(IEnumerable<string> endpoints) =>
        [
            "--etcd-servers="
                + string.Join(
                    ',',
                    endpoints.Select(e => e.Contains("://", StringComparison.Ordinal) ? e : "http://" + e)
                ),
            "--bind-address=127.0.0.1",
            $"--secure-port={port}",
            // Kubernetes refuses loopback here. It only writes this address into an object, and no program calls it.
            "--advertise-address=192.0.2.1",
            "--service-cluster-ip-range=10.96.0.0/24",
            "--tls-cert-file=" + this["server.crt"],
            "--tls-private-key-file=" + this["server.key"],
            "--token-auth-file=" + this["tokens.csv"],
            "--authorization-mode=RBAC",
            "--service-account-issuer=https://kubernetes.default.svc",
            "--service-account-key-file=" + this["server.key"],
            "--service-account-signing-key-file=" + this["server.key"],
        ];

    /// <summary>It calls as the administrator, and trusts only this server's certificate.</summary>
    public HttpClient NewClient() =>
        new(
            new SocketsHttpHandler
            {
                UseProxy = false,
                SslOptions =
                {
                    RemoteCertificateValidationCallback = (_, shown, _, _) => shown?.GetCertHashString() == thumbprint,
                },
            }
        )
        {
            BaseAddress = new Uri(Url),
            DefaultRequestHeaders = { Authorization = new AuthenticationHeaderValue("Bearer", token) },
        };
}
