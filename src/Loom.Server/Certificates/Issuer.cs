using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Loom.Server.Certificates;

/// <summary>A certificate and its key, as PEM.</summary>
internal sealed record IssuedPair(string Certificate, string Key);

/// <summary>What a certificate may be used for.</summary>
[Flags]
internal enum CertificateUse
{
    None = 0,
    Server = 1,
    Client = 2,
}

/// <summary>
/// A certificate authority (CA) that signs certificates. The class also creates self-signed ones. All keys are ECDSA on
/// P-256, which is as small and fast as TLS offers.
/// </summary>
internal sealed class Issuer : IDisposable
{
    // Certificates are backdated by this much, because one that starts now is not valid yet on a machine whose clock is
    // a minute behind.
    private static readonly TimeSpan Earlier = TimeSpan.FromHours(1);

    private readonly X509Certificate2 authority;

    private Issuer(X509Certificate2 authority, string key)
    {
        this.authority = authority;
        Pair = new IssuedPair(authority.ExportCertificatePem() + "\n", key);
    }

    /// <summary>The certificate and key of the CA itself.</summary>
    public IssuedPair Pair { get; }

    public DateTimeOffset Expires => authority.NotAfter;

    /// <summary>Creates a new CA with a new key.</summary>
    public static Issuer New(string name, TimeSpan validity)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        DateTimeOffset now = DateTimeOffset.UtcNow;
        return new Issuer(Authority(Subject(name), key).CreateSelfSigned(now - Earlier, now + validity), Pem(key));
    }

    /// <summary>Loads an existing CA. If the PEM text has several certificates, the first is the CA's.</summary>
    /// <exception cref="CryptographicException">The text is damaged, or the key does not belong to the
    /// certificate.</exception>
    public static Issuer Open(IssuedPair pair)
    {
        using ECDsa key = ReadKey(pair.Key);
        using X509Certificate2 certificate = X509Certificate2.CreateFromPem(pair.Certificate);
        return certificate
            .PublicKey.ExportSubjectPublicKeyInfo()
            .AsSpan()
            .SequenceEqual(key.ExportSubjectPublicKeyInfo())
            ? new Issuer(certificate.CopyWithPrivateKey(key), pair.Key)
            : throw new CryptographicException($"The key does not belong to the certificate {certificate.Subject}.");
    }

    /// <summary>The names and addresses for which a certificate is valid.</summary>
    public static string[] HostsOf(X509Certificate2 certificate) =>
        [
            .. certificate
                .Extensions.OfType<X509SubjectAlternativeNameExtension>()
                .SelectMany(names =>
                    names.EnumerateDnsNames().Concat(names.EnumerateIPAddresses().Select(ip => $"{ip}"))
                ),
        ];

    /// <summary>Creates a self-signed certificate and its key, for a member that was given none.</summary>
    public static IssuedPair SelfSigned(string name, IEnumerable<string> hosts, TimeSpan validity)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = Leaf(
            Request(Subject(name), key),
            hosts,
            CertificateUse.Server | CertificateUse.Client
        );
        DateTimeOffset now = DateTimeOffset.UtcNow;
        using X509Certificate2 certificate = request.CreateSelfSigned(now - Earlier, now + validity);
        return new IssuedPair(certificate.ExportCertificatePem() + "\n", Pem(key));
    }

    /// <summary>
    /// Creates a new key and a certificate for it, signed by this CA. The certificate expires with the CA at the
    /// latest.
    /// </summary>
    public IssuedPair Issue(string name, IEnumerable<string> hosts, CertificateUse use, TimeSpan? validFor = null)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return new IssuedPair(Sign(Leaf(Request(Subject(name), key), hosts, use), validFor), Pem(key));
    }

    /// <summary>Signs a new certificate for an existing key, and returns it as PEM.</summary>
    public string Renew(string name, PublicKey key, IEnumerable<string> hosts, CertificateUse use, TimeSpan validFor) =>
        Sign(Leaf(Identified(new(Subject(name), key, HashAlgorithmName.SHA256)), hosts, use), validFor);

    /// <summary>Returns, as PEM, a new certificate for this CA with the same name and key and a later expiry.</summary>
    public string Extend(TimeSpan validity)
    {
        using ECDsa key = ReadKey(Pair.Key);
        using X509Certificate2 extended = Authority(authority.SubjectName, key)
            .CreateSelfSigned(authority.NotBefore, DateTimeOffset.UtcNow + validity);
        return extended.ExportCertificatePem() + "\n";
    }

    public void Dispose() => authority.Dispose();

    private string Sign(CertificateRequest request, TimeSpan? validFor)
    {
        request.CertificateExtensions.Add(
            X509AuthorityKeyIdentifierExtension.CreateFromCertificate(
                authority,
                includeKeyIdentifier: true,
                includeIssuerAndSerial: false
            )
        );

        // The life of a certificate lies within that of its CA, or .NET would not sign it.
        DateTimeOffset now = DateTimeOffset.UtcNow;
        using X509Certificate2 certificate = request.Create(
            authority,
            now - Earlier > authority.NotBefore ? now - Earlier : authority.NotBefore,
            validFor is { } time && now + time < Expires ? now + time : Expires,
            RandomNumberGenerator.GetBytes(16)
        );
        return certificate.ExportCertificatePem() + "\n";
    }

    private static CertificateRequest Authority(X500DistinguishedName subject, ECDsa key)
    {
        CertificateRequest request = Request(subject, key);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true)
        );
        return request;
    }

    private static CertificateRequest Leaf(CertificateRequest request, IEnumerable<string> hosts, CertificateUse use)
    {
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForEndEntity(critical: true));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true)
        );
        OidCollection uses = new();
        if (use.HasFlag(CertificateUse.Server))
        {
            uses.Add(new Oid("1.3.6.1.5.5.7.3.1"));
        }

        if (use.HasFlag(CertificateUse.Client))
        {
            uses.Add(new Oid("1.3.6.1.5.5.7.3.2"));
        }

        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(uses, critical: false));
        SubjectAlternativeNameBuilder names = new();
        bool any = false;
        foreach (string host in hosts.Distinct(StringComparer.OrdinalIgnoreCase))
        {
            any = true;
            if (IPAddress.TryParse(host, out IPAddress? address))
            {
                names.AddIpAddress(address);
            }
            else
            {
                names.AddDnsName(host);
            }
        }

        if (any)
        {
            request.CertificateExtensions.Add(names.Build());
        }

        return request;
    }

    private static X500DistinguishedName Subject(string name)
    {
        X500DistinguishedNameBuilder subject = new();
        subject.AddOrganizationName("Loom");
        subject.AddCommonName(name);
        return subject.Build();
    }

    private static ECDsa ReadKey(string pem)
    {
        ECDsa key = ECDsa.Create();
        try
        {
            key.ImportFromPem(pem);
            return key;
        }
        catch (Exception exception) when (exception is ArgumentException or CryptographicException)
        {
            key.Dispose();
            throw new CryptographicException("The key is no ECDSA key in PEM without a passphrase.", exception);
        }
    }

    private static CertificateRequest Request(X500DistinguishedName subject, ECDsa key) =>
        Identified(new(subject, key, HashAlgorithmName.SHA256));

    private static CertificateRequest Identified(CertificateRequest request)
    {
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        return request;
    }

    private static string Pem(ECDsa key) => key.ExportPkcs8PrivateKeyPem() + "\n";
}
