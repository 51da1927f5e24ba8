using Loom.Etcd.Protos;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Import;

/// <summary>
/// Polls etcd after <c>loom import</c> has switched the writes to Loom, until etcd has stopped, to make sure that it
/// takes no more writes (rule I3).
/// </summary>
/// <remarks>
/// One <c>etcdctl alarm disarm</c> lifts the fence, and an operator who sees the alarm is tempted to run it. So this
/// class raises the fence again, and reports any write that etcd has taken.
/// </remarks>
internal sealed class FenceWatch(EtcdSource source, EtcdFence fence, CommandSession session)
{
    /// <summary>
    /// How many polls in a row must find etcd unreachable before it counts as stopped. One broken connection does not
    /// show that all members have stopped.
    /// </summary>
    private const int SilentRounds = 8;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// Polls etcd, after the switch to Loom, to check that it takes no more writes. It returns when etcd has stopped,
    /// or the user interrupts the command.
    /// </summary>
    /// <param name="cluster">The id of the etcd cluster. Another cluster may take over its addresses, and must get no
    /// alarm.</param>
    /// <param name="switched">The last revision of etcd that Loom has.</param>
    /// <exception cref="CommandException">etcd has taken a write.</exception>
    public async Task RunAsync(ulong cluster, long switched)
    {
        session.Note("watching that etcd takes no write, until it has stopped");
        source.Client.RetryFor = TimeSpan.Zero;
        try
        {
            long reached = switched;
            for (int silent = 0; silent < SilentRounds && reached == switched; )
            {
                (bool isGone, long? revision) = await LookAsync(cluster);
                silent = isGone ? silent + 1 : 0;
                if (revision is not null)
                {
                    reached = revision.Value;
                }

                await Task.Delay(Interval, session.CancellationToken);
            }

            if (reached != switched)
            {
                throw CommandException.Failure(
                    $"Loom serves, but etcd has gone on from revision {switched} to {reached}, and Loom lacks these writes",
                    $"see them with: etcdctl watch --prefix '' --rev {switched + 1}; repeat those that count in Loom, and stop etcd. Do not import again"
                );
            }

            session.Note("etcd responds no more, and was seen to take no write after the switch");
        }
        catch (OperationCanceledException)
        {
            session.Note("warning: Loom serves, and etcd still runs. Stop it: nothing watches its alarms any more");
        }
    }

    private async Task<(bool IsGone, long? Revision)> LookAsync(ulong cluster)
    {
        long? revision = null;
        try
        {
            ResponseHeader header = await source.HeaderAsync();
            if (header.ClusterId != cluster)
            {
                return (true, null);
            }

            revision = header.Revision;
            if (await fence.MendAsync())
            {
                session.Note("warning: an alarm of the switch was disarmed in etcd, and is raised again. Stop etcd");
                revision = (await source.HeaderAsync()).Revision;
            }

            return (false, revision);
        }
        catch (CommandException exception)
        {
            // An etcd without a quorum still responds, and may get it back.
            return (exception.ExitCode == ExitCode.Unreachable, revision);
        }
    }
}
