using Loom;

namespace LoomSamples;

/// <summary>An invoice, the server that wrote it, and that server's term as leader. A later term has a greater number.</summary>
internal sealed record Invoice(long Number, string Server, long Term);

/// <summary>Writes invoices, whose numbers must have no gaps. All servers have this service, and one at a time runs it.</summary>
internal sealed class Billing(LoomMap<long, Invoice> invoices, IConfiguration configuration) : ILeaderService
{
    public async Task RunAsync(LockHandle lead, CancellationToken cancellationToken)
    {
        // The store refuses these writes once another server leads. So a leader that was only paused does no harm.
        LoomMap<long, Invoice> fenced = invoices.WithFence(lead.Fenced);
        string server = configuration["Loom:Name"]!;

        // A query is linearizable: it sees the last invoice of the leader before. If a write below fails, Loom starts
        // the service again, and this line finds out whether that write was applied.
        long number = await invoices.CountAsync(cancellationToken);

        using PeriodicTimer timer = new(TimeSpan.FromMilliseconds(200));
        while (await timer.WaitForNextTickAsync(cancellationToken))
        {
            number++;
            await fenced.PutAsync(
                number,
                new Invoice(number, server, lead.FencingToken.Revision.Number),
                cancellationToken
            );
        }
    }
}
