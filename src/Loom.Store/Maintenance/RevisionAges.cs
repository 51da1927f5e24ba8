namespace Loom.Store.Maintenance;

/// <summary>
/// Which revisions are old: samples of the newest one, taken by time. Revisions carry no time, so after a start none
/// counts as old until it was seen for so long.
/// A pure function of the times handed in (T1): monotonic, in milliseconds.
/// </summary>
/// <param name="age">What counts as old; 0: nothing does, and nothing is sampled.</param>
/// <param name="pause">Between two samples: so much older than asked for may be what is found.</param>
internal sealed class RevisionAges(long age, long pause)
{
    private readonly Queue<(long At, long Revision)> samples = new();
    private long sampledAt = long.MinValue;

    public void Sample(long now, long revision)
    {
        if (age <= 0 || (sampledAt != long.MinValue && now - sampledAt < pause))
        {
            return;
        }

        sampledAt = now;
        samples.Enqueue((now, revision));

        // The newest that is old enough is asked for: one such is kept in front.
        while (samples.Count > 1 && now - samples.ElementAt(1).At >= age)
        {
            samples.Dequeue();
        }
    }

    /// <summary>The newest revision that is known to be old; 0: none.</summary>
    public long Newest(long now) =>
        samples.TryPeek(out (long At, long Revision) oldest) && now - oldest.At >= age ? oldest.Revision : 0;
}
