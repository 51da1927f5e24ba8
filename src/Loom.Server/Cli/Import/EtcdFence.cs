using Loom.Client.Protos.Etcd;
using Loom.Server.Cli.Client;

namespace Loom.Server.Cli.Import;

/// <summary>
/// Stops all writes of etcd, with its alarm CORRUPT. NOSPACE would let deletes and the ends of leases pass.
/// The alarm's id names the cluster and the run. So no run lifts the fence of a later one, or of another cluster.
/// </summary>
internal sealed class EtcdFence(ImportCalls client, ulong cluster, long run)
{
    private const int RunBits = 24;

    private readonly ulong own = (cluster << RunBits) | ((ulong)run & ((1 << RunBits) - 1));

    /// <summary>The fences of this cluster's runs. Those of earlier runs may be lifted once this run has taken over.</summary>
    /// <exception cref="CommandException">etcd has any other alarm.</exception>
    public async Task<ulong[]> FindAsync()
    {
        AlarmResponse all = await client.RunAsync(one => AlarmAsync(one, AlarmRequest.Types.AlarmAction.Get, 0));
        return all.Alarms.FirstOrDefault(one => one.MemberID >> RunBits != own >> RunBits) switch
        {
            null => [.. all.Alarms.Select(one => one.MemberID)],
            { Alarm: AlarmType.Corrupt } => throw CommandException.Failure(
                "etcd has the alarm CORRUPT: it was switched to another cluster of Loom, or its members differ. Nothing was switched",
                "if that cluster serves, use it; otherwise repair etcd and disarm the alarm, or import a snapshot file"
            ),

            // In etcd 3.4 and 3.5, the end of this alarm would end the fence too.
            _ => throw CommandException.Failure(
                "etcd has the alarm NOSPACE. Nothing was switched",
                "compact etcd or raise its quota, and disarm the alarm; or import a snapshot file"
            ),
        };
    }

    public Task RaiseAsync() => client.RunAsync(one => AlarmAsync(one, AlarmRequest.Types.AlarmAction.Activate, own));

    public Task LiftAsync(ulong id) =>
        client.RunAsync(one => AlarmAsync(one, AlarmRequest.Types.AlarmAction.Deactivate, id));

    /// <summary>Also after Ctrl-C. False: etcd did not confirm it.</summary>
    public async Task<bool> TryLiftOwnAsync()
    {
        await using CommandClient last = client.Client.At(client.Client.Endpoints, stop: CancellationToken.None);
        try
        {
            await AlarmAsync(last, AlarmRequest.Types.AlarmAction.Deactivate, own);
            return true;
        }
        catch (CommandException)
        {
            return false;
        }
    }

    private static Task<AlarmResponse> AlarmAsync(CommandClient one, AlarmRequest.Types.AlarmAction action, ulong id) =>
        one.ReadAsync(
            (invoker, call) =>
                new Maintenance.MaintenanceClient(invoker).AlarmAsync(
                    new AlarmRequest
                    {
                        Action = action,
                        MemberID = id,
                        Alarm = action == AlarmRequest.Types.AlarmAction.Get ? AlarmType.None : AlarmType.Corrupt,
                    },
                    call
                )
        );
}
