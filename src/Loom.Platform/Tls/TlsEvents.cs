using Microsoft.Extensions.Logging;

namespace Loom.Platform.Tls;

/// <summary>
/// The ids of the log events about TLS files (docs/reference/logging.md). Users filter by these ids, so never change
/// one.
/// </summary>
internal static class TlsEvents
{
    public static readonly EventId CaRenewed = new(4001, nameof(CaRenewed));
    public static readonly EventId CertificateRenewed = new(4002, nameof(CertificateRenewed));
    public static readonly EventId RenewalRefused = new(4003, nameof(RenewalRefused));
    public static readonly EventId TrustWithdrawn = new(4004, nameof(TrustWithdrawn));
    public static readonly EventId CertificateExpiring = new(4005, nameof(CertificateExpiring));
}
