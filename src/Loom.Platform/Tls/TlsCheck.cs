using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Loom.Platform.Tls;

/// <summary>
/// Decides in one TLS handshake whether the other side's certificate is accepted. It keeps the accepted certificate, or
/// the reason for a refusal, which the exceptions of SslStream do not give.
/// </summary>
internal sealed class TlsCheck
{
    // The certificates that the other side presented, its own first. They are kept as DER bytes, because SslStream
    // disposes of its own objects.
    private byte[][] shown = [];

    // The content of the CA file against which the certificate was last verified.
    private X509Certificate2Collection? trustedBy;

    /// <summary>
    /// True if the other side's certificate was accepted because of a CA file, so a change of that file can revoke it.
    /// </summary>
    public bool DependsOnAuthorities => trustedBy is not null;

    /// <summary>
    /// Why the certificate was refused. It is null if the certificate was accepted, or if the handshake did not get
    /// that far.
    /// </summary>
    public string? Refusal { get; private set; }

    /// <summary>The other side's certificate if it was verified and accepted, and otherwise null.</summary>
    public X509Certificate2? Certificate { get; private set; }

    /// <summary>
    /// The common name of the accepted certificate. If there are several, it is the last one, as in Go.
    /// </summary>
    public string? CommonName => Certificate is null ? null : CommonNameOf(Certificate);

    /// <summary>Returns whether a port with these options refuses a caller that has no certificate.</summary>
    public static bool AsksForCertificate(TlsOptions options) =>
        !options.TrustAnyCertificate
        && (
            options.ClientCertificateRequired
            || options.TrustedCaFile is not null
            || options.AllowedCommonNames.Count > 0
            || options.AllowedHostNames.Count > 0
        );

    /// <summary>
    /// Returns whether the certificate of an incoming connection is accepted. That is always so if the port asks for
    /// none. The certificate need not match a dialled host here: the port itself decides whose certificate it must be.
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

    /// <summary>
    /// Returns whether the certificate of a server that this process has dialled is accepted. It must be trusted, and
    /// valid for <paramref name="host"/>, unless the options trust any certificate.
    /// </summary>
    public bool Dialled(
        TlsOptions options,
        X509Certificate2Collection? authorities,
        string host,
        X509Certificate2? certificate,
        SslPolicyErrors errors
    ) =>
        options.TrustAnyCertificate
        || Validate(options, authorities, certificate, errors, host, "it shows no certificate");

    /// <summary>
    /// Saves what <see cref="IsStillTrusted"/> needs, after the certificate was accepted. It always returns true.
    /// </summary>
    public bool Keep(X509Certificate2Collection? authorities, X509Chain? chain)
    {
        if (Certificate is not null && authorities is not null)
        {
            shown = [Certificate.RawData, .. chain?.ChainPolicy.ExtraStore.Select(one => one.RawData) ?? []];
            trustedBy = authorities;
        }
        return true;
    }

    /// <summary>
    /// Returns whether the accepted certificate is also trusted by these CAs. Expiry dates are ignored, because an open
    /// connection may outlive them.
    /// </summary>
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

    /// <summary>
    /// Returns why a certificate is not trusted. It builds the chain again, because SslStream's own chain must not be
    /// kept, and speed does not matter here.
    /// </summary>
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
