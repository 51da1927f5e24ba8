using System.Globalization;
using Loom.Platform;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Data;

/// <summary>
/// One run of <c>loom lock</c>. It acquires the library's <see cref="LoomLock"/>, runs the user's command, and releases
/// the lock.
/// </summary>
internal sealed class LockRun(CommandSession session, string name, Executable? program) : IDisposable
{
    private const string LeaseVariable = "LOOM_LOCK_LEASE";

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly Signals signals = new(session);
    private bool mayRelease = true;
    private bool hasWaited;

    /// <summary>
    /// Acquires the lock, runs the command or holds the lock until an interrupt, and then releases the lock.
    /// </summary>
    /// <param name="timeToLive">The TTL of the lock's lease.</param>
    /// <param name="timeout">How long to wait for earlier holders, or null to wait without a limit.</param>
    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(TimeSpan timeToLive, TimeSpan? timeout)
    {
        try
        {
            LockHandle handle = await AcquireAsync(timeToLive, timeout);
            try
            {
                // After an outage, start the command only once the lease has been renewed again.
                while (handle.RenewedLease.Used > 0.5 && handle.IsHeld)
                {
                    await Task.Delay(Pause, signals.Stop);
                }

                return await (
                    !handle.IsHeld ? throw PlaceLost()
                    : program is null ? HoldAsync(handle)
                    : RunCommandAsync(handle)
                );
            }
            finally
            {
                await (mayRelease ? handle.DisposeAsync() : ValueTask.CompletedTask);
                if (!handle.RenewedLease.IsRevoked)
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

    public void Dispose() => signals.Dispose();

    private async Task<LockHandle> AcquireAsync(TimeSpan timeToLive, TimeSpan? timeout)
    {
        LoomLockOptions options = new()
        {
            TimeToLive = timeToLive,
            RenewalsPerLife = LeaseCommands.RenewalsPerLife,
            Waiting = timeout == TimeSpan.Zero ? null : NoteWaiting,
        };
        LoomLock shared = new(await session.Client.KeepTryingAsync(signals.Stop), name, options);
        long began = MonotonicClock.Nanoseconds;
        while (true)
        {
            try
            {
                TimeSpan? left = timeout - MonotonicClock.Since(began);
                return left is null
                    ? await shared.AcquireAsync(signals.Stop)
                    : await shared.TryAcquireAsync(left > TimeSpan.Zero ? left.Value : TimeSpan.Zero, signals.Stop)
                        ?? throw Busy(timeout.GetValueOrDefault());
            }
            catch (LoomException error)
                when (error.Code is LoomErrorCode.LockWaitAborted or LoomErrorCode.LeaseNotFound)
            {
                throw PlaceLost();
            }
            catch (LoomException error)
                when (!hasWaited
                    || !error.MayRetryIfIdempotent
                    || MonotonicClock.Since(began) >= (timeout ?? TimeSpan.MaxValue)
                )
            {
                throw session.Client.Translate(error);
            }
            catch (LoomException)
            {
                // Keep waiting through an outage, because the holder before us may have survived it too.
                await Task.Delay(Pause, signals.Stop);
            }
            catch (InvalidOperationException obstacle)
            {
                throw CommandException.Failure(obstacle.Message);
            }
        }
    }

    private void NoteWaiting()
    {
        if (!Interlocked.Exchange(ref hasWaited, true))
        {
            session.Note($"note: waiting for the lock {name}");
        }
    }

    private async Task<int> HoldAsync(LockHandle handle)
    {
        LockHold hold = LockHold.Of(handle);
        LockOutput claim = LockOutput.Of(handle);
        session.Data.LineOrJson($"{claim.Key}\t{claim.Revision}", claim);
        await session.Context.Output.FlushAsync(CancellationToken.None);
        return await hold.WaitAsync(Task.Delay(Timeout.Infinite, signals.Stop)) is { } loss
            ? throw Lost(loss, "stop the work that needs the lock")
            : ExitCode.Ok;
    }

    private async Task<int> RunCommandAsync(LockHandle handle)
    {
        LockHold hold = LockHold.Of(handle);
        LockOutput claim = LockOutput.Of(handle);
        using ProcessFamily family = new(session.Context, $"{LeaseVariable}={claim.Lease}");
        Dictionary<string, string?> variables = new()
        {
            ["LOOM_LOCK_KEY"] = claim.Key,
            ["LOOM_LOCK_REVISION"] = claim.Revision.ToString(CultureInfo.InvariantCulture),
            [LeaseVariable] = claim.Lease,

            // These two are set as etcdctl sets them. Its revision is the one at which the lock was won.
            ["ETCD_LOCK_KEY"] = claim.Key,
            ["ETCD_LOCK_REV"] = handle.WonAt.Number.ToString(CultureInfo.InvariantCulture),
        };
        using ChildProcess child = signals.Start(() =>
            ChildProcess.Start(program!, variables, input: null, session.Context)
        );
        mayRelease = false;
        family.Begin(child);
        string? loss = await hold.WaitAsync(child.Exited);

        // A command that ends by itself may leave a daemon behind on purpose. But what an interrupted command leaves is
        // unfinished work, which must stop before we release the lock.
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

    private CommandException PlaceLost() =>
        new(
            ExitCode.LockLost,
            $"the place in the queue of the lock {name} is lost: its key was deleted, or its lease has ended",
            "no command was run; run loom lock again"
        );

    private CommandException Busy(TimeSpan timeout) =>
        new(
            ExitCode.LockBusy,
            timeout == TimeSpan.Zero
                ? $"the lock {name} has another holder"
                : $"the lock {name} was not free within {GoDuration.Write(timeout)}",
            "no command was run; loom lock list shows the holder"
        );
}
