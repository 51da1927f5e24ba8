using Loom.Client.Calls;
using Loom.Store;

namespace Loom.Client;

/// <summary>Says which command has each call of <see cref="ILoomDiagnostics"/>.</summary>
internal sealed class ClientDiagnostics : ILoomDiagnostics
{
    public Task<IReadOnlyList<LoomEvent>> EventsAsync(DateTimeOffset since, CancellationToken cancellationToken) =>
        throw CallerCalls.NotSupported("read the events", "loom events");

    public IAsyncEnumerable<AuditRecord> AuditAsync(AuditQuery? query, CancellationToken cancellationToken) =>
        throw CallerCalls.NotSupported("read the audit feed", "loom audit");

    public WriteRecorder RecordWrites() => throw CallerCalls.NotSupported("record its writes", "loom why");

    public Task<SlowWrites> SlowestWritesAsync(int count, TimeSpan? within, CancellationToken cancellationToken) =>
        throw CallerCalls.NotSupported("list the slowest writes", "loom why");
}
