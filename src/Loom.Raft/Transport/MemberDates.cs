using Loom.Platform;

namespace Loom.Raft.Transport;

/// <summary>
/// Finds the cluster's date (its wall-clock time), so that no single machine with a wrong clock decides it (rule T6).
/// </summary>
/// <remarks>
/// The date is the median of the dates of this member and the members that it hears, and one wrong date is never the
/// median of three. If two dates are in the middle, the one that is nearer to the date so far counts. The class is
/// thread-safe.
/// </remarks>
/// <param name="date">Receives the result.</param>
/// <param name="process">The number that identifies this process in its pongs.</param>
/// <param name="memory">How long the date of a silent member still counts, in nanoseconds.</param>
internal sealed class MemberDates(AgreedDate date, ulong process, long memory)
{
    /// <summary>
    /// How long a jump of the machine's date must last before a member that is alone follows it, in nanoseconds.
    /// </summary>
    public const long StepDelay = 60_000_000_000;

    /// <summary>
    /// The max distance in ticks between the two median dates among the members' wall clocks, if no date is agreed so
    /// far that could decide between them.
    /// </summary>
    private const long WidestGap = 5 * TimeSpan.TicksPerMinute;

    private readonly Lock gate = new();
    private readonly Dictionary<string, Heard> heard = new(StringComparer.Ordinal);
    private long? steppedAt;

    /// <summary>True if other members are heard, but their dates are too far apart to choose one.</summary>
    public bool Disagree { get; private set; }

    public Pong Respond(long echo, long now) => new(echo, process, now, date.OwnDate, date.Ticks);

    /// <summary>
    /// Records the dates in a member's pong. Members are counted by name, so that a machine does not count twice after
    /// it has rejoined under a new id.
    /// </summary>
    public void Note(string member, Pong pong, long now)
    {
        lock (gate)
        {
            heard[member] = new Heard(
                date.OffsetOf(new(pong.OwnDate, pong.Echo, now), heard.GetValueOrDefault(member)?.Own),
                pong.AgreedDate == 0 ? null : date.OffsetOf(new(pong.AgreedDate, pong.Echo, now), null),
                now
            );
            Choose(now);
        }
    }

    /// <summary>
    /// Adopts this machine's own wall-clock date as the cluster's agreed date while no other member is heard. Only a
    /// member that is a quorum by itself calls it. Any other member keeps the date so far.
    /// </summary>
    public void TickAlone(long now)
    {
        lock (gate)
        {
            Forget(now);
            long own = date.OwnOffset;
            if (heard.Count > 0)
            {
                steppedAt = null;
            }
            else if (
                date.Offset is not { } held
                || Math.Abs(own - held) <= AgreedDate.Tolerance
                || now - (steppedAt ??= now) >= StepDelay
            )
            {
                date.Offset = own;
                steppedAt = null;
                Disagree = false;
            }
        }
    }

    private void Choose(long now)
    {
        Forget(now);
        long[] all = [.. heard.Values.Select(one => one.Own).Append(date.OwnOffset).Order()];
        long early = all[(all.Length - 1) / 2];
        long late = all[all.Length / 2];
        long? soFar = date.Offset ?? heard.Values.Min(one => one.Agreed);
        Disagree = soFar is null && late - early > WidestGap;
        if (!Disagree)
        {
            date.Offset = soFar is { } held && late - held < held - early ? late : early;
        }
    }

    private void Forget(long now)
    {
        foreach ((string member, Heard last) in heard)
        {
            if (now - last.At > memory)
            {
                _ = heard.Remove(member);
            }
        }
    }

    /// <summary>
    /// A member's own date and its agreed date, as offsets from the local monotonic clock, and when they were received.
    /// </summary>
    private sealed record Heard(long Own, long? Agreed, long At);
}
