using Microsoft.Extensions.Logging;

namespace Loom.Store.Audit;

/// <summary>The log events of the audit feed (docs/logging.md). Users filter by them: never change or reuse an id.</summary>
internal static class AuditEvents
{
    public static readonly EventId AuditNotWritten = new(3451, nameof(AuditNotWritten));
}
