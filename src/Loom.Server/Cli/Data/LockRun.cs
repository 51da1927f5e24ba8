using System.Globalization;
using Google.Protobuf;
using Loom.Platform;
using Loom.Server.Cli.Client;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Data;

/// <summary>One run of <c>loom lock</c>: take a lease, wait in the queue, run the command, release.</summary>
internal sealed class LockRun : IAsyncDisposable
{
    private const string LeaseVariable = "LOOM_LOCK_LEASE";

    private readonly CommandSession session;
    private readonly string name;
    private readonly Executable? program;
    private readonly ClusterClient members;
    private readonly LockClaim claim;
    private readonly Signals signals;
    private readonly CancellationTokenSource over = new();
    private Task keeping = Task.CompletedTask;
    private Task keyGone = Task.CompletedTask;
    private bool mayRelease = true;

    public LockRun(CommandSession session, string name, Executable? program)
    {
        this.session = session;
        this.name = name;
        this.program = program;
        members = new ClusterClient(session.Client);
        claim = new LockClaim(members, name);
        signals = new Signals(session);
    }

    /// <param name="seconds">The lease's time to live.</param>
    /// <param name="timeout">How long to wait for earlier holders; null: without a limit.</param>
    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(long seconds, TimeSpan? timeout)
    {
        try
        {
            await claim.GrantAsync(seconds, signals.Stop);
            try
            {
                return await RunAsync(new LeaseKeeper(members, claim.LeaseId), timeout);
            }
            finally
            {
                await over.CancelAsync();
                await Task.WhenAll(keeping, keyGone).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (!mayRelease || !await claim.ReleaseAsync())
                {
                    session.Note($"note: the lock {name} was not released; it is free when its lease ends");
                }
            }
        }
        catch (OperationCanceledException) when (signals.Stop.IsCancellationRequested)
        {
            return signals.ExitCode;
        }
    }

    public async ValueTask DisposeAsync()
    {
        signals.Dispose();
        await members.DisposeAsync();
        over.Dispose();
    }

    private async Task<int> RunAsync(LeaseKeeper lease, TimeSpan? timeout)
    {
        using ProcessFamily? family = program is null
            ? null
            : new ProcessFamily(session.Context, $"{LeaseVariable}={LeaseKeeper.Text(claim.LeaseId)}");
        await lease.RenewAsync(members.Timeout, signals.Stop);
        keeping = lease.KeepAsync(static () => { }, over.Token);
        await claim.EnterAsync(signals.Stop);
        await WaitForTurnAsync(lease, timeout);

        long wonAt = claim.SeenAt;
        keyGone = claim.WaitForLossAsync(over.Token);
        LockHold hold = new(() => lease.Used, keeping, keyGone);
        return family is null ? await HoldAsync(hold) : await RunCommandAsync(hold, family, wonAt);
    }

    private async Task WaitForTurnAsync(LeaseKeeper lease, TimeSpan? timeout)
    {
        using CancellationTokenSource waiting = CancellationTokenSource.CreateLinkedTokenSource(signals.Stop);
        ByteString? earlier = await claim.FindEarlierAsync(waiting.Token);
        if (earlier is not null && timeout == TimeSpan.Zero)
        {
            throw Busy($"the lock {name} has another holder");
        }

        if (earlier is not null)
        {
            session.Note($"note: waiting for the lock {name}");
            waiting.CancelAfter(timeout ?? Timeout.InfiniteTimeSpan);
        }

        try
        {
            // After an outage, the command begins only when the lease was renewed again.
            while (earlier is not null || lease.Used > 0.5)
            {
                await (
                    keeping.IsCompleted ? keeping
                    : earlier is null ? Task.Delay(100, waiting.Token)
                    : claim.WaitForDeleteAsync(earlier, waiting.Token)
                );
                earlier = await claim.FindEarlierAsync(waiting.Token);
            }
        }
        catch (OperationCanceledException) when (!signals.Stop.IsCancellationRequested)
        {
            throw Busy($"the lock {name} was not free within {GoDuration.Write(timeout.GetValueOrDefault())}");
        }
    }

    private async Task<int> HoldAsync(LockHold hold)
    {
        if (session.Data.IsJson)
        {
            session.Data.Json(new LockOutput(claim.KeyText, claim.Revision, LeaseKeeper.Text(claim.LeaseId)));
        }
        else
        {
            session.Data.Line($"{claim.KeyText}\t{claim.Revision}");
        }

        await session.Context.Output.FlushAsync(CancellationToken.None);
        return await hold.WaitAsync(Task.Delay(Timeout.Infinite, signals.Stop)) is { } loss
            ? throw Lost(loss, "stop the work that needs the lock")
            : ExitCode.Ok;
    }

    private async Task<int> RunCommandAsync(LockHold hold, ProcessFamily family, long wonAt)
    {
        Dictionary<string, string?> variables = new()
        {
            ["LOOM_LOCK_KEY"] = claim.KeyText,
            ["LOOM_LOCK_REVISION"] = claim.Revision.ToString(CultureInfo.InvariantCulture),
            [LeaseVariable] = LeaseKeeper.Text(claim.LeaseId),

            // As etcdctl sets them: its revision is that at which the lock was won.
            ["ETCD_LOCK_KEY"] = claim.KeyText,
            ["ETCD_LOCK_REV"] = wonAt.ToString(CultureInfo.InvariantCulture),
        };
        using ChildProcess child = signals.Start(() =>
            ChildProcess.Start(program!, variables, input: null, session.Context)
        );
        mayRelease = false;
        family.Begin(child);
        string? loss = await hold.WaitAsync(child.Exited);

        // A command that ends by itself may leave a daemon behind on purpose. One that was interrupted leaves work.
        bool isFinished = loss is null && !signals.Stop.IsCancellationRequested && await child.Exited <= 128;
        mayRelease = isFinished || await hold.StopAsync(family);
        return !mayRelease
                ? throw Lost(
                    loss ?? "its command was interrupted",
                    $"a process of {program!.Name} could not be killed, and runs without the lock; stop it now"
                )
            : loss is not null ? throw Lost(loss, $"{program!.Name} was stopped; check what it left unfinished")
            : await child.Exited;
    }

    private CommandException Lost(string why, string fix) =>
        new(ExitCode.LockLost, $"the lock {name} is lost: {why}", fix);

    private CommandException Busy(string problem) =>
        new(
            ExitCode.LockBusy,
            problem,
            $"no command was run; loom get {name}/ --prefix --sort-by CREATE shows the queue"
        );
}
