using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Loom.Platform.Tls;

/// <summary>
/// Whether the other side's certificate is taken, in one handshake; keeps the reason of a refusal, which SslStream's
/// exceptions lack, and the certificate.
/// </summary>
internal sealed class TlsCheck
{
    // What the other side showed, its own certificate first, as DER: SslStream disposes of its own objects.
    private byte[][] shown = [];

    // The content of the CA file by which it was last found good.
    private X509Certificate2Collection? trustedBy;

    /// <summary>A CA file vouched for the other side's certificate.</summary>
    public bool DependsOnAuthorities => trustedBy is not null;

    /// <summary>Why it was refused; null: it was not, or the handshake did not come so far.</summary>
    public string? Refusal { get; private set; }

    /// <summary>What the other side showed and was taken for; null: nothing.</summary>
    public X509Certificate2? Certificate { get; private set; }

    /// <summary>The common name in it: the last one, where there are several, as Go has it.</summary>
    public string? CommonName => Certificate is null ? null : CommonNameOf(Certificate);

    /// <summary>Whether a port with these options refuses a caller without a certificate.</summary>
    public static bool AsksForCertificate(TlsOptions options) =>
        !options.TrustAnyCertificate
        && (
            options.ClientCertificateRequired
            || options.TrustedCaFile is not null
            || options.AllowedCommonNames.Count > 0
            || options.AllowedHostNames.Count > 0
        );

    /// <summary>
    /// Of a caller: asked for and trusted. Its host names say nothing here; whose they must be is the port's business.
    /// </summary>
    public bool Caller(
        TlsOptions options,
        X509Certificate2Collection? authorities,
        X509Certificate2? certificate,
        SslPolicyErrors errors
    ) =>
        !AsksForCertificate(options)
        || Validate(
            options,
            authorities,
            certificate,
            errors & ~SslPolicyErrors.RemoteCertificateNameMismatch,
            "",
            "it shows no certificate, and this port asks for one"
        );

    /// <summary>Of whom we dialled: trusted, and good for the name that was dialled.</summary>
    public bool Dialled(
        TlsOptions options,
        X509Certificate2Collection? authorities,
        string host,
        X509Certificate2? certificate,
        SslPolicyErrors errors
    ) =>
        options.TrustAnyCertificate
        || Validate(options, authorities, certificate, errors, host, "it shows no certificate");

    /// <summary>Keeps what <see cref="IsStillTrusted"/> needs, after the certificate was taken. Always true.</summary>
    public bool Keep(X509Certificate2Collection? authorities, X509Chain? chain)
    {
        if (Certificate is not null && authorities is not null)
        {
            shown = [Certificate.RawData, .. chain?.ChainPolicy.ExtraStore.Select(one => one.RawData) ?? []];
            trustedBy = authorities;
        }
        return true;
    }

    /// <summary>Whether these CAs vouch for the certificate too. Times do not count: an open connection outlives them.</summary>
    public bool IsStillTrusted(X509Certificate2Collection authorities)
    {
        if (ReferenceEquals(authorities, trustedBy))
        {
            return true;
        }
        X509Certificate2[] certificates = [.. shown.Select(bytes => X509CertificateLoader.LoadCertificate(bytes))];
        try
        {
            using X509Chain chain = new() { ChainPolicy = TlsFiles.ChainPolicy(authorities) };
            chain.ChainPolicy.VerificationFlags = X509VerificationFlags.IgnoreNotTimeValid;
            chain.ChainPolicy.ExtraStore.AddRange(certificates[1..]);
            trustedBy = chain.Build(certificates[0]) ? authorities : null;
            return trustedBy is not null;
        }
        catch (CryptographicException)
        {
            return false;
        }
        finally
        {
            Array.ForEach(certificates, certificate => certificate.Dispose());
        }
    }

    private bool Validate(
        TlsOptions options,
        X509Certificate2Collection? authorities,
        X509Certificate2? certificate,
        SslPolicyErrors errors,
        string host,
        string missing
    )
    {
        Refusal =
            certificate is null || errors.HasFlag(SslPolicyErrors.RemoteCertificateNotAvailable) ? missing
            : errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch)
                ? $"its certificate ({certificate.Subject}) is not good for the host {host}: give it a certificate whose subject alternative names hold that"
            : errors != SslPolicyErrors.None
                ? $"its certificate ({certificate.Subject}, issued by {certificate.Issuer}, valid until {certificate.NotAfter.ToUniversalTime():u}) is not trusted: {Chain(options, authorities, certificate)}"
            : Names(options, certificate);
        if (Refusal is null)
        {
            Certificate = certificate;
        }
        return Refusal is null;
    }

    private static string? Names(TlsOptions options, X509Certificate2 certificate)
    {
        if (
            options.AllowedCommonNames.Count > 0
            && !options.AllowedCommonNames.Contains(CommonNameOf(certificate), StringComparer.Ordinal)
        )
        {
            return $"its certificate ({certificate.Subject}) has not the common name {string.Join(" or ", options.AllowedCommonNames)}, which is asked for";
        }
        return
            options.AllowedHostNames.Count > 0
            && !options.AllowedHostNames.Any(host => certificate.MatchesHostname(host, allowCommonName: false))
            ? $"its certificate ({certificate.Subject}) is not good for {string.Join(" or ", options.AllowedHostNames)}, which is asked for"
            : null;
    }

    private static string? CommonNameOf(X509Certificate2 certificate) =>
        certificate
            .SubjectName.EnumerateRelativeDistinguishedNames()
            .Where(part => !part.HasMultipleElements && part.GetSingleElementType().Value == "2.5.4.3")
            .Select(part => part.GetSingleElementValue())
            .FirstOrDefault();

    /// <summary>The chain's own words. SslStream's chain is not ours to keep, and this is no hot path.</summary>
    private static string Chain(
        TlsOptions options,
        X509Certificate2Collection? authorities,
        X509Certificate2 certificate
    )
    {
        using X509Chain chain = new();
        chain.ChainPolicy = TlsFiles.ChainPolicy(authorities);
        if (chain.Build(certificate))
        {
            return "it was not made for this end of a connection (extended key usage)";
        }
        string where = options.TrustedCaFile is null ? "the machine's CAs" : $"the CA in {options.TrustedCaFile}";
        return chain.ChainStatus.Any(s =>
            s.Status is X509ChainStatusFlags.UntrustedRoot or X509ChainStatusFlags.PartialChain
        )
            ? $"it does not come from {where}"
            : string.Join(", ", chain.ChainStatus.Select(s => s.StatusInformation.TrimEnd('.', ' ', '\n')));
    }
}
