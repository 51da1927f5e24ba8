using Loom.Store.State;

namespace Loom;

// Translates a time into a revision, and back (rule T7).
public sealed partial class LoomStore
{
    /// <inheritdoc/>
    public async ValueTask<Revision> RevisionAtAsync(DateTimeOffset time, CancellationToken cancellationToken = default)
    {
        await Access.WaitAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);
        Access.RequireUser();
        (long revision, long? oldest) = Replica.ReadDates(times =>
            (times.RevisionAt(time.ToUnixTimeMilliseconds()), times.OldestDate)
        );
        if (revision > 0)
        {
            return new Revision(revision);
        }

        // Round up to a whole second, so that a person can use the time just as it is printed.
        string begin = oldest is { } date
            ? $"It begins at {DateTimeOffset.FromUnixTimeSeconds((date + 999) / 1000):s}Z. Use that time or a later one, or a backup."
            : "It has no write with a known time.";
        throw new LoomException(
            LoomErrorCode.Compacted,
            $"The history does not reach back to {time.UtcDateTime:s}Z. {begin}"
        );
    }

    /// <inheritdoc/>
    public async ValueTask<DateTimeOffset?> TimeOfAsync(
        Revision revision,
        CancellationToken cancellationToken = default
    )
    {
        await Access.WaitUntilOpenAsync(cancellationToken).ConfigureAwait(false);
        bool mayLag = revision.Number > Replica.Machine.Revision;
        await Access
            .WaitAsync(mayLag ? ReadConsistency.Linearizable : ReadConsistency.Local, cancellationToken)
            .ConfigureAwait(false);
        Access.RequireUser();

        // The empty store has revision 1, which no write has made.
        StateGeneration state = Replica.Machine.Serving;
        long? date =
            revision.Number < Math.Max(2, state.CompactRevision)
                ? null
                : Replica.ReadDates(times => times.DateOf(revision.Number));
        return date is null ? null : DateTimeOffset.FromUnixTimeMilliseconds(date.Value);
    }
}
