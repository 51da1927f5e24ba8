using Loom.Core.Model;
using Loom.Core.Records;
using Loom.Jobs;

namespace Loom.Server.Cli.Revert;

/// <summary>What a key is for. A revert treats only <see cref="Data"/> as a part of its transaction.</summary>
internal enum KeyRole
{
    /// <summary>A key of the application, or of a job.</summary>
    Data,

    /// <summary>The counter of <c>NextIdAsync</c>, which may only rise.</summary>
    IdCounter,

    /// <summary>
    /// A note of Loom's own, such as the position of a subscription or the pause of a queue. It comes back if it is
    /// missing. Otherwise it stays, because what it records has happened.
    /// </summary>
    Mark,

    /// <summary>
    /// A key that stands for a running process, such as a claim of a lock. Deleting it would give the lock two holders,
    /// and bringing it back would block the lock.
    /// </summary>
    Claim,

    /// <summary>A key with the form of those with which the store builds an index.</summary>
    Fill,

    /// <summary>
    /// The key that says that a table of EF Core is defined. It belongs to the shape and the indexes, which a revert never
    /// changes. If it came back without them, the application would not define the table again.
    /// </summary>
    Table,
}

internal static class KeyRoles
{
    public static KeyRole Of(ReadOnlyMemory<byte> key, KeyValue? pair)
    {
        if (pair is { Lease.Number: not 0 and long lease } && key.Span.EndsWith(LockQueue.SuffixOf(lease).Span))
        {
            return KeyRole.Claim;
        }

        if (RevertedJobs.QueueOf(key) is { } queue)
        {
            return queue.Control.IdOf(key) switch
            {
                QueueControl.Paused or QueueControl.Turn => KeyRole.Mark,
                _ => queue.Worker.Has(key) ? KeyRole.Claim : KeyRole.Data,
            };
        }

        return key.Span switch
        {
            var name when IdBlocks.IsCounter(name) => KeyRole.IdCounter,
            var name when Backlog.HasKey(name) || name.EndsWith("/.version"u8) => KeyRole.Mark,
            var name when MapKeys.IsUpdate(name) => KeyRole.Mark,
            var name when name.EndsWith("/.dropped"u8) && MapKeys.PartOf(name, out _) == MapPart.None => KeyRole.Mark,
            var name when MapKeys.PartOf(name, out _) == MapPart.Fill => KeyRole.Fill,
            _ when MapKeys.OfTableKey(key) is not null => KeyRole.Table,
            _ => KeyRole.Data,
        };
    }
}
