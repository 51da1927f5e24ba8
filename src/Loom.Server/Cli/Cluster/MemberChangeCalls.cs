using System.Diagnostics;
using Loom.Client.Protos.Admin;
using Loom.Server.Cli.Diagnosis;
using Loom.Server.Errors;
using Loom.Store.Inspection;
using ClusterService = Loom.Client.Protos.Admin.Cluster.ClusterClient;
using MemberChange = Loom.Client.Protos.Admin.MemberChange;

namespace Loom.Server.Cli.Cluster;

/// <summary>The members after a change, and the cluster's token, which is only needed if a member was added.</summary>
internal sealed record ChangedMembers(MemberReport After, string ClusterToken = "");

/// <summary>Makes the calls of one command that changes the members, and retries them until <c>--timeout</c> is over.</summary>
/// <remarks>
/// A change can take longer than a member waits for one call, and the leader may change meanwhile. A retry is safe,
/// because it names the members by their ids, and the leader never makes a change twice (rule E4).
/// </remarks>
internal sealed class MemberChangeCalls(CommandSession session)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    /// <summary>A shorter attempt would most likely time out, and so hide the reason why the others have failed.</summary>
    private static readonly TimeSpan ShortestAttempt = TimeSpan.FromSeconds(1);

    private readonly long began = Stopwatch.GetTimestamp();

    /// <summary>Whether an attempt has ended with an unknown outcome, so that it may still take effect.</summary>
    private bool isInDoubt;

    private TimeSpan TimeLeft => session.Client.Timeout - Stopwatch.GetElapsedTime(began);

    /// <summary>Returns a report whose list of members has every change that was committed until now.</summary>
    public async Task<MemberReport> NewestAsync()
    {
        await RetryAsync(_ => session.Client.ReadBarrierAsync());
        return await ReportCalls.FirstAsync(session);
    }

    /// <summary>Sends a change, and waits until it is made, whether by this command or by an earlier one.</summary>
    /// <param name="request">The change.</param>
    /// <param name="before">The members from which the change was computed.</param>
    /// <exception cref="CommandException">The change was refused, or the time is over.</exception>
    public async Task<ChangedMembers> SendAsync(ChangeMembersRequest request, IReadOnlyList<ClusterMember> before)
    {
        try
        {
            return await RetryAsync(timeout => CallAsync(request, timeout));
        }
        catch (CommandException failure)
        {
            // A change that has just been made is refused too: its leaver is unknown now, and its new name is taken.
            if (Has(failure, LoomErrorCode.MembershipRefused) && await FindMadeAsync(request, before) is { } made)
            {
                return made;
            }

            if (isInDoubt)
            {
                throw Unknown(failure);
            }

            throw;
        }
    }

    /// <summary>Returns whether the members <paramref name="now"/> show that a change is made and committed.</summary>
    private static bool IsMade(
        MemberChange change,
        IReadOnlyList<ClusterMember> before,
        IReadOnlyList<ClusterMember> now
    )
    {
        ClusterMember? member = now.FirstOrDefault(one => one.Id == change.Id);
        return change.Kind switch
        {
            "remove" => member is null,
            "promote" => member is { Role: "voter", IsStandIn: false, Change: null },
            "demote" => member is { Role: "standby", Change: null },
            "update" => member is not null && member.PeerUrls.SequenceEqual(change.PeerUrls),

            // If the member was there before the command, its name is simply taken.
            _ => now.Any(one =>
                one.Name == change.Name
                && one.PeerUrls.SequenceEqual(change.PeerUrls)
                && before.All(old => old.Id != one.Id)
            ),
        };
    }

    private static bool Has(CommandException failure, LoomErrorCode code) => failure.Code == LoomError.NameOf(code);

    private static CommandException Unknown(CommandException last) =>
        new(
            ExitCode.OutcomeUnknown,
            last.ExitCode == ExitCode.OutcomeUnknown
                ? last.Message
                : $"an attempt got no response, so the change may have been made, or may still be. The last attempt failed: {last.Message}",
            "keep all members running, and run the command again: it waits for a change that is under way",
            "LOOM1009"
        );

    /// <summary>Returns the members if they show all of the change, or null if they do not or cannot be read.</summary>
    private async Task<ChangedMembers?> FindMadeAsync(ChangeMembersRequest request, IReadOnlyList<ClusterMember> before)
    {
        try
        {
            await session.Client.ReadBarrierAsync();
            MemberReport now = await ReportCalls.FirstAsync(session);
            if (!request.Changes.All(change => IsMade(change, before, now.Members)))
            {
                return null;
            }

            if (request.Changes.FirstOrDefault(change => change.Kind == "add") is not { } added)
            {
                return new ChangedMembers(now);
            }

            // Only the response to a change has the token. A dry run that keeps the new member's address fetches it.
            ulong id = now.Members.First(member => member.Name == added.Name).Id;
            MemberChange same = new()
            {
                Kind = "update",
                Id = id,
                PeerUrls = { added.PeerUrls },
            };
            return await CallAsync(new ChangeMembersRequest { DryRun = true, Changes = { same } }, null);
        }
        catch (CommandException)
        {
            return null;
        }
    }

    private async Task<ChangedMembers> CallAsync(ChangeMembersRequest request, TimeSpan? timeout)
    {
        ChangeMembersResponse response = await session.Client.WriteAsync(
            (invoker, call) => new ClusterService(invoker).ChangeMembersAsync(request, call),
            request.DryRun,
            timeout
        );
        MemberReport after = ReportJson.Read(response.Report)
            ?? throw CommandException.Failure(
                $"{(request.DryRun ? "nothing was changed" : "the change was made")}, and this version of loom cannot read the response",
                "use the version of loom that the node has"
            );
        return new ChangedMembers(after, response.ClusterToken);
    }

    /// <summary>Makes a call, and retries it. The call gets the time that is left, or null for the usual timeout.</summary>
    private async Task<T> RetryAsync<T>(Func<TimeSpan?, Task<T>> call)
    {
        for (TimeSpan? timeout = null; ; )
        {
            try
            {
                return await call(timeout);
            }
            catch (CommandException failure) when (IsTransient(failure))
            {
                isInDoubt |= failure.ExitCode == ExitCode.OutcomeUnknown;
                timeout = TimeLeft - Pause;
                if (timeout < ShortestAttempt)
                {
                    throw;
                }
            }

            await Task.Delay(Pause, session.CancellationToken);
        }
    }

    /// <summary>An endpoint that was never reached is not retried, so that a wrong address is reported at once.</summary>
    private bool IsTransient(CommandException failure) =>
        failure.ExitCode == ExitCode.OutcomeUnknown
        || (failure.MayPass && session.Client.LastEndpoint is not null)
        || Has(failure, LoomErrorCode.DeadlineExceeded)
        || Has(failure, LoomErrorCode.LeaderChanged);
}
