using Loom.Platform;

namespace Loom.Raft.Transport;

/// <summary>
/// T6: finds the date of the cluster, which is the median of the dates of this member and the members that it hears. One
/// wrong date is never the median of three. Of two dates in the middle, the one counts that continues the date so far.
/// Safe from any thread.
/// </summary>
/// <param name="date">Gets the result.</param>
/// <param name="process">Names this process in its pongs.</param>
/// <param name="memory">How long the date of a silent member counts, ns.</param>
internal sealed class MemberDates(AgreedDate date, ulong process, long memory)
{
    /// <summary>A member that is alone follows a step of its date once that has lasted so long, ns.</summary>
    public const long StepDelay = 60_000_000_000;

    /// <summary>Without a date so far, two dates in the middle must be this near each other. Ticks.</summary>
    private const long WidestGap = 5 * TimeSpan.TicksPerMinute;

    private readonly Lock gate = new();
    private readonly Dictionary<string, Heard> heard = new(StringComparer.Ordinal);
    private long? steppedAt;

    /// <summary>Members are heard, and their dates are too far apart to choose one.</summary>
    public bool Disagree { get; private set; }

    public Pong Respond(long echo, long now) => new(echo, process, now, date.OwnDate, date.Ticks);

    /// <summary>A member counts by its name: after a rejoin under a new id, its machine must not count twice.</summary>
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

    /// <summary>For a member that needs no other for its quorum. Any other member keeps the date so far while it hears none.</summary>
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
                (date.Offset, steppedAt, Disagree) = (own, null, false);
            }
        }
    }

    private void Choose(long now)
    {
        Forget(now);
        long[] all = [.. heard.Values.Select(one => one.Own).Append(date.OwnOffset).Order()];
        (long early, long late) = (all[(all.Length - 1) / 2], all[all.Length / 2]);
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

    /// <summary>A member's own date and its agreed one, as offsets from the monotonic clock here.</summary>
    private sealed record Heard(long Own, long? Agreed, long At);
}
