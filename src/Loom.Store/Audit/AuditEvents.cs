using Microsoft.Extensions.Logging;

namespace Loom.Store.Audit;

/// <summary>
/// The log events of the audit feed (docs/reference/logging.md). Users filter by id, so never change one.
/// </summary>
internal static class AuditEvents
{
    public static readonly EventId AuditNotWritten = new(3451, nameof(AuditNotWritten));
}
