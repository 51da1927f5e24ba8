using System.Runtime.CompilerServices;
using Loom.Raft.Model;
using Loom.Store.Audit;
using Loom.Store.Commands;

namespace Loom.Store.Access;

/// <summary>
/// Lets a caller read the audit feed for as long as that caller is root, and records a caller's actions in the feed.
/// </summary>
internal static class CallerAudit
{
    // A reader that follows the feed polls at this interval, so that the applier never has to wake one.
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    public static async IAsyncEnumerable<AuditRecord> ReadAsync(
        CallerAccess access,
        AuditQuery query,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        await access.WaitUntilOpenAsync(cancellationToken).ConfigureAwait(false);
        access.ThrowIfClosed();
        if (!query.LocalOnly)
        {
            await access.BarrierAsync(cancellationToken).ConfigureAwait(false);
        }

        await RequireAsync(access, cancellationToken).ConfigureAwait(false);
        AuditFeed feed = access.Replica.Machine.Audit
            ?? throw new LoomException(
                LoomErrorCode.InvalidRequest,
                access.Replica.Status is { Raft.IsObserver: true } status
                    ? $"This server is an observer, and keeps no audit feed. {ObserverRefusal.CallAMember(status.Configuration, status.Raft)}."
                    : "This member keeps no audit feed. Start it with --audit-retention-bytes (LoomOptions.AuditRetentionBytes). It records changes from then on."
            );
        AuditReader reader = new(feed, query);

        // Fix the end now. Under load, the files may grow faster than the caller reads.
        AuditPosition end = feed.Loss?.Through ?? feed.Files.Last;
        do
        {
            List<AuditRecord> page = await Task.Run(reader.NextPage, cancellationToken).ConfigureAwait(false);

            // Check after the read, so that a user who has lost the role root sees no change that came later.
            await RequireAsync(access, cancellationToken).ConfigureAwait(false);
            foreach (AuditRecord record in page)
            {
                yield return record;
            }

            if (query.Follow && reader.IsAtEnd)
            {
                await Task.Delay(Pause, cancellationToken).ConfigureAwait(false);
                ThrowIfFailed(access);
            }
        } while (query.Follow || (!reader.IsAtEnd && end.IsAfter(reader.Position)));
    }

    /// <summary>Returns words for the caller that can start a sentence, such as "The user alice".</summary>
    public static string Describe(CallerAccess access)
    {
        if (access.Trusts)
        {
            return "The application";
        }

        return access.NameIn(access.Auth.State) is { } user ? $"The user {user}" : "A caller without a name";
    }

    /// <summary>
    /// Records an action of the caller in the audit feed of every member, through the log. A member without a feed must
    /// do that too, because others may keep one.
    /// </summary>
    public static Task NoteAsync(
        CallerAccess access,
        string operation,
        string text,
        CancellationToken cancellationToken
    )
    {
        string? user = access.NameIn(access.Auth.State);
        AuditActor actor = AuditActor.Host;
        if (!access.Trusts)
        {
            actor = user is null ? AuditActor.Anonymous : AuditActor.User;
        }

        return access.Replica.Notes.AddAsync(
            new AuditNoteCommand(operation, actor, user ?? "", Cut(access.Replica.Options.Name), Cut(text)),
            cancellationToken
        );
    }

    private static string Cut(string text) => text[..Math.Min(text.Length, AuditNoteCommand.MaxChars)];

    private static async ValueTask RequireAsync(CallerAccess access, CancellationToken cancellationToken)
    {
        access.Replica.ThrowIfClosed();

        // The feed shows a batch just before its users and roles are published, so wait for those.
        access.Replica.Machine.AwaitBatch();
        await access.RequireRootAsync(cancellationToken).ConfigureAwait(false);

        // Throws on a member that has no state yet, or one that is known to be wrong.
        _ = access.Replica.Machine.Serving;
    }

    /// <summary>
    /// Throws if this member has failed. It then applies nothing more, and its feed must not look like that of a quiet
    /// cluster.
    /// </summary>
    private static void ThrowIfFailed(CallerAccess access)
    {
        if (access.Replica.Status.Raft.Failure is { } failure)
        {
            throw new LoomException(
                LoomErrorCode.MemberFailed,
                $"This member has failed: {failure.TrimEnd('.')}. Go on from the last cursor on another member."
            );
        }
    }
}
