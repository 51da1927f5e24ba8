using System.Diagnostics.CodeAnalysis;
using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.Client.Protos.Admin;

namespace Loom.AspNetCore.Admin;

/// <summary>
/// Serves loom.v1.Audit, the stream of audit records that <c>loom audit</c> shows. The store checks that the caller is
/// root, and stays root.
/// </summary>
internal sealed class AuditService(Callers callers, OpenStreams streams) : Audit.AuditBase
{
    private const int ResponseBytes = 256 << 10;

    // An empty response is sent this often, so that a client can tell a quiet feed or a long search from a hung member.
    private static readonly TimeSpan SignOfLife = TimeSpan.FromMilliseconds(500);

    public override Task Read(
        ReadAuditRequest request,
        IServerStreamWriter<ReadAuditResponse> responseStream,
        ServerCallContext context
    ) => streams.RunAsync(context, async ending =>
        {
            IAsyncEnumerator<AuditRecord> records = callers
                .For(context)
                .Diagnostics.ReadAuditAsync(Query(request), ending.Token)
                .GetAsyncEnumerator(ending.Token);
            await using (records)
            {
                await SendAsync(records, responseStream, ending);
            }
        });

    [SuppressMessage("ApiDesign", "RS0030", Justification = "It reads only the result of a task that has completed.")]
    private static async Task SendAsync(
        IAsyncEnumerator<AuditRecord> records,
        IServerStreamWriter<ReadAuditResponse> stream,
        CancellationTokenSource ending
    )
    {
        Task<bool> next = records.MoveNextAsync().AsTask();
        try
        {
            do
            {
                await ((Task)next).WaitAsync(SignOfLife).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                ReadAuditResponse response = new();
                for (int bytes = 0; bytes < ResponseBytes && next is { IsCompletedSuccessfully: true, Result: true }; )
                {
                    response.Records.Add(Entry(records.Current));
                    bytes += response.Records[^1].CalculateSize();
                    next = records.MoveNextAsync().AsTask();
                }

                if (response.Records.Count > 0 || !next.IsCompleted)
                {
                    await stream.WriteAsync(response, ending.Token);
                }
            } while (!next.IsCompleted || await next);
        }
        finally
        {
            // An enumerator cannot be disposed of while its MoveNextAsync is running.
            await ending.CancelAsync();
            await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static AuditQuery Query(ReadAuditRequest request) =>
        new()
        {
            AfterCursor = request.After,
            Since = UnixMicros.ToTime(request.SinceMicros),
            User = request.User.Length > 0 ? request.User : null,
            KeyPrefix = request.Prefix.Length > 0 ? request.Prefix : null,
            Follow = request.Follow,
            LocalOnly = request.Local,
        };

    private static AuditEntry Entry(AuditRecord record) =>
        new()
        {
            Cursor = record.Cursor,
            TimeMicros = UnixMicros.Of(record.Time),
            ClusterTimeMicros = record.ClusterTime.Ticks / TimeSpan.TicksPerMicrosecond,
            Revision = record.Revision.Number,
            Actor = record.Actor.ToString().ToLowerInvariant(),
            User = record.User ?? "",
            Operation = record.Operation,
            Details = { record.Details.Select(detail => new AuditDetail { Name = detail.Key, Text = detail.Value }) },
            Written = { record.WrittenKeys.Select(UnsafeByteOperations.UnsafeWrap) },
            Deleted = { record.DeletedKeys.Select(UnsafeByteOperations.UnsafeWrap) },
        };
}
