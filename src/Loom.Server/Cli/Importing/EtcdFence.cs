using Loom.AspNetCore.Etcd.Protos;
using Loom.Server.Cli.Client;

namespace Loom.Server.Cli.Importing;

/// <summary>
/// Stops all writes of etcd, with its alarm CORRUPT. NOSPACE would let deletes and the ends of leases pass.
/// Each run raises the alarm under an id of its own, so no run lifts the fence of a later one.
/// </summary>
internal sealed class EtcdFence(RetryingClient client, long run)
{
    // "Loom": no member has such an id, and an operator can see whose alarm it is.
    private const ulong Mark = 0x4C6F6F6D;

    private readonly ulong own = (Mark << 32) | (uint)run;

    /// <summary>The fences of earlier runs. They may be lifted once this run has taken over.</summary>
    /// <exception cref="CommandException">etcd itself has found a member to be corrupt.</exception>
    public async Task<ulong[]> FindAsync()
    {
        AlarmResponse all = await client.RunAsync(one => AlarmAsync(one, AlarmRequest.Types.AlarmAction.Get, 0));
        ulong[] corrupt = [.. all.Alarms.Where(one => one.Alarm == AlarmType.Corrupt).Select(one => one.MemberID)];
        return corrupt.All(id => id >> 32 == Mark)
            ? corrupt
            : throw CommandException.Failure(
                "etcd has the alarm CORRUPT, so its members may differ. Nothing was changed",
                "repair etcd first, or import a snapshot of a member that you trust"
            );
    }

    public Task RaiseAsync() => client.RunAsync(one => AlarmAsync(one, AlarmRequest.Types.AlarmAction.Activate, own));

    public Task LiftAsync(ulong id) =>
        client.RunAsync(one => AlarmAsync(one, AlarmRequest.Types.AlarmAction.Deactivate, id));

    /// <summary>Also after Ctrl-C. False: etcd did not confirm it.</summary>
    public async Task<bool> TryLiftOwnAsync()
    {
        NodeClient known = client.Current;
        using NodeClient last = new(known.Endpoints, known.Tls, known.Login, known.Timeout, CancellationToken.None);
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

    private static Task<AlarmResponse> AlarmAsync(NodeClient one, AlarmRequest.Types.AlarmAction action, ulong id) =>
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
