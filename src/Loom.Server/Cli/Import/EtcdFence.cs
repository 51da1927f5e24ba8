using Loom.Etcd.Protos;
using Loom.Server.Cli.Client;
using static Loom.Etcd.Protos.AlarmRequest.Types;

namespace Loom.Server.Cli.Import;

/// <summary>
/// Stops all writes to etcd during the switch to Loom, by raising etcd's alarm CORRUPT. We call that the fence.
/// </summary>
/// <remarks>
/// <para>NOSPACE alone would let deletes and the expiry of leases through. The alarm's member id encodes the Loom
/// cluster and the run of the import, so no run lifts the fence of a later run, or of another cluster.</para>
/// <para>etcd 3.4 and 3.5 obey only the kind of alarm that started last. So the fence raises NOSPACE before CORRUPT,
/// and lifts NOSPACE after it. If etcd then runs out of space, that kind has started already, and CORRUPT stays in
/// force.</para>
/// </remarks>
internal sealed class EtcdFence(ImportCalls client, ulong cluster, long run)
{
    private const int RunBits = 24;

    private readonly ulong own = (cluster << RunBits) | ((ulong)run & ((1 << RunBits) - 1));

    /// <summary>
    /// Returns the ids of the alarms (fences) with which imports into this Loom cluster have stopped etcd's writes.
    /// Those of an earlier <c>loom import</c> may be disarmed once this one has taken over.
    /// </summary>
    /// <exception cref="CommandException">etcd has any other alarm.</exception>
    public async Task<ulong[]> FindAsync()
    {
        AlarmResponse all = await ListAsync();
        return all
            .Alarms.Where(one => one.MemberID >> RunBits != own >> RunBits)
            .MaxBy(one => one.Alarm == AlarmType.Corrupt) switch
        {
            null => [.. all.Alarms.Select(one => one.MemberID).Distinct()],
            { Alarm: AlarmType.Corrupt } => throw CommandException.Failure(
                "etcd has the alarm CORRUPT: it was switched to another cluster of Loom, or its members differ. Nothing was switched",
                "if that cluster serves, use it; otherwise repair etcd and disarm the alarm, or import a snapshot file"
            ),

            // A full etcd needs its operator, and the copy may not fit either.
            _ => throw CommandException.Failure(
                "etcd has the alarm NOSPACE. Nothing was switched",
                "compact etcd or raise its quota, and disarm the alarm; or import a snapshot file"
            ),
        };
    }

    public async Task RaiseAsync()
    {
        await client.RunAsync(one => AlarmAsync(one, AlarmAction.Activate, own, AlarmType.Nospace));
        await client.RunAsync(one => AlarmAsync(one, AlarmAction.Activate, own, AlarmType.Corrupt));
    }

    public Task LiftAsync(ulong id) => client.RunAsync(one => LiftAsync(one, id));

    /// <summary>Raises the two alarms that stop etcd's writes (the fence) again, if one of them was disarmed.</summary>
    /// <returns>True if it had to be raised again, and false if both alarms were in place.</returns>
    public async Task<bool> MendAsync()
    {
        if ((await ListAsync()).Alarms.Count(one => one.MemberID == own) == 2)
        {
            return false;
        }

        // Disarm CORRUPT first, because it must be the alarm that starts last.
        await client.RunAsync(one => AlarmAsync(one, AlarmAction.Deactivate, own, AlarmType.Corrupt));
        await RaiseAsync();
        return true;
    }

    /// <summary>
    /// Disarms the alarms with which this <c>loom import</c> has stopped etcd's writes, even after Ctrl-C.
    /// </summary>
    /// <returns>False if etcd did not confirm that.</returns>
    public async Task<bool> TryLiftOwnAsync()
    {
        await using CommandClient last = client.Client.At(client.Client.Endpoints, stop: CancellationToken.None);
        try
        {
            await LiftAsync(last, own);
            return true;
        }
        catch (CommandException)
        {
            return false;
        }
    }

    private static async Task<AlarmResponse> LiftAsync(CommandClient one, ulong id)
    {
        await AlarmAsync(one, AlarmAction.Deactivate, id, AlarmType.Corrupt);
        return await AlarmAsync(one, AlarmAction.Deactivate, id, AlarmType.Nospace);
    }

    private static Task<AlarmResponse> AlarmAsync(CommandClient one, AlarmAction action, ulong id, AlarmType kind) =>
        one.ReadAsync(
            (invoker, call) =>
                new Maintenance.MaintenanceClient(invoker).AlarmAsync(
                    new AlarmRequest
                    {
                        Action = action,
                        MemberID = id,
                        Alarm = kind,
                    },
                    call
                )
        );

    private Task<AlarmResponse> ListAsync() =>
        client.RunAsync(one => AlarmAsync(one, AlarmAction.Get, 0, AlarmType.None));
}
