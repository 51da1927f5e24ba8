using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Loom.Platform.Tls;

/// <summary>
/// A certificate, key or CA file cannot be used. The message says what is wrong, and <see cref="Fix"/> says what to do.
/// </summary>
internal sealed class TlsFileException(string message, string fix) : Exception(message)
{
    public string Fix { get; } = fix;
}

/// <summary>
/// The parsed content of the files that a <see cref="TlsOptions"/> names: the certificate with its key and
/// intermediates, and the trusted CAs. It is immutable, so a renewal creates a new instance.
/// </summary>
internal sealed class TlsMaterial(
    SslStreamCertificateContext certificate,
    X509Certificate2Collection chain,
    X509Certificate2Collection? authorities
)
{
    public SslStreamCertificateContext Certificate { get; } = certificate;

    public X509Certificate2 Leaf => Certificate.TargetCertificate;

    /// <summary>All certificates of the certificate file: the port's own first, and then the intermediates.</summary>
    public X509Certificate2Collection Chain { get; } = chain;

    /// <summary>The trusted CAs, or null if those of the machine are trusted.</summary>
    public X509Certificate2Collection? Authorities { get; } = authorities;

    /// <summary>Parses and checks the contents of the TLS files.</summary>
    /// <param name="names">The options, from which only the file names are used, for error messages.</param>
    /// <param name="certificate">The content of the certificate file, in PEM format.</param>
    /// <param name="key">The content of the key file, in PEM format.</param>
    /// <param name="authorities">The content of the CA file in PEM format, or null if the options name none.</param>
    /// <exception cref="TlsFileException">One of the files cannot be used.</exception>
    public static TlsMaterial Of(TlsOptions names, string certificate, string key, string? authorities)
    {
        X509Certificate2Collection chain = Certificates(names.CertificateFile, certificate);
        RequireClearKey(names.KeyFile, key);
        X509Certificate2 leaf;
        try
        {
            leaf = X509Certificate2.CreateFromPem(certificate, key);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new TlsFileException(
                $"the key in {names.KeyFile} does not belong to the certificate in {names.CertificateFile} ({chain[0].Subject}), or is damaged",
                "name the two files that were made together"
            );
        }
        try
        {
            return new TlsMaterial(
                SslStreamCertificateContext.Create(
                    NativeCalls.IsLinux ? leaf : WithStoredKey(leaf),
                    [.. chain.Skip(1)],
                    offline: true
                ),
                chain,
                authorities is null ? null : Roots(names.TrustedCaFile!, authorities)
            );
        }
        catch (CryptographicException e)
        {
            throw new TlsFileException(
                $"the certificate in {names.CertificateFile} cannot be used: {e.Message}",
                "make it anew"
            );
        }
    }

    /// <summary>
    /// Returns the certificate with its key imported into the system, because TLS on Windows cannot use a key that was
    /// read from PEM.
    /// </summary>
    private static X509Certificate2 WithStoredKey(X509Certificate2 leaf)
    {
        using (leaf)
        {
            return X509CertificateLoader.LoadPkcs12(leaf.Export(X509ContentType.Pkcs12), password: null);
        }
    }

    /// <summary>Returns the certificates in the text of a PEM file, and throws if there is none.</summary>
    public static X509Certificate2Collection Certificates(string path, string pem)
    {
        X509Certificate2Collection found = new();
        try
        {
            found.ImportFromPem(pem);
        }
        catch (CryptographicException e)
        {
            throw new TlsFileException($"the certificate in {path} is damaged: {e.Message}", "copy the file anew");
        }
        return found.Count > 0
            ? found
            : throw new TlsFileException(
                $"{path} holds no certificate",
                "name a PEM file that begins with -----BEGIN CERTIFICATE-----"
            );
    }

    /// <summary>
    /// Returns the certificates in the text of a CA file, and throws if none of them is a root. A chain must end in a
    /// root, so with intermediates alone each handshake would fail with an error about chains.
    /// </summary>
    public static X509Certificate2Collection Roots(string path, string pem)
    {
        X509Certificate2Collection found = Certificates(path, pem);
        return found.Any(c => c.SubjectName.RawData.AsSpan().SequenceEqual(c.IssuerName.RawData))
            ? found
            : throw new TlsFileException(
                $"{path} holds no root certificate, only intermediates",
                "append the certificate of the root CA to it"
            );
    }

    private static void RequireClearKey(string path, string pem)
    {
        if (pem.Contains("ENCRYPTED", StringComparison.Ordinal))
        {
            throw new TlsFileException(
                $"the private key in {path} has a passphrase, which a member cannot type",
                $"store it without one (openssl pkey -in {path} -out ...), readable for this user only"
            );
        }
        if (!pem.Contains("PRIVATE KEY-----", StringComparison.Ordinal))
        {
            throw new TlsFileException(
                $"{path} holds no private key",
                "name a PEM file with -----BEGIN PRIVATE KEY-----"
            );
        }
    }
}
