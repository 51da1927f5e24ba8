using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Loom.Platform.Tls;

/// <summary>
/// Certificate, key or CA file that cannot be used. The message says what is wrong, <see cref="Fix"/> what to do.
/// </summary>
internal sealed class TlsFileException(string message, string fix) : Exception(message)
{
    public string Fix { get; } = fix;
}

/// <summary>
/// What the files of a <see cref="TlsOptions"/> held when they were read: the certificate with its key and
/// intermediates, and whom it trusts. Never changes.
/// </summary>
internal sealed class TlsMaterial(
    SslStreamCertificateContext certificate,
    X509Certificate2Collection chain,
    X509Certificate2Collection? authorities
)
{
    public SslStreamCertificateContext Certificate { get; } = certificate;

    public X509Certificate2 Leaf => Certificate.TargetCertificate;

    /// <summary>The certificates of its file: its own, then the intermediates.</summary>
    public X509Certificate2Collection Chain { get; } = chain;

    /// <summary>Null: those of the machine.</summary>
    public X509Certificate2Collection? Authorities { get; } = authorities;

    /// <param name="names">Only the names are taken from here, for messages.</param>
    /// <param name="certificate">PEM.</param>
    /// <param name="key">PEM.</param>
    /// <param name="authorities">PEM; null: none named.</param>
    /// <exception cref="TlsFileException">One cannot be used.</exception>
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

    /// <summary>The TLS of Windows cannot use a key that was read from PEM: it must be imported into the system.</summary>
    private static X509Certificate2 WithStoredKey(X509Certificate2 leaf)
    {
        using (leaf)
        {
            return X509CertificateLoader.LoadPkcs12(leaf.Export(X509ContentType.Pkcs12), password: null);
        }
    }

    /// <summary>The certificates of a PEM file; at least one.</summary>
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
    /// What a CA file trusts. A chain must end in a root. With an intermediate alone, no certificate would be trusted,
    /// and each handshake would fail with a text about chains.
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
