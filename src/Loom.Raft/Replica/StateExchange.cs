using Loom.Raft.Consensus;
using Loom.Raft.Model;

namespace Loom.Raft.Replica;

/// <summary>
/// S5: tells the other members what this replica's rolling hash was at every multiple of an interval, and compares
/// theirs. A report that is lost is not repeated:
/// the hash is rolling, so the next one shows the same.
/// </summary>
/// <param name="self">This member.</param>
/// <param name="control">Where messages for other members go.</param>
internal sealed class StateExchange(MemberId self, List<Message> control)
{
    private readonly Divergence divergence = new(self);
    private bool news;

    /// <summary>
    /// At this index the state here was found to differ from that of a strict majority; 0: it does not.
    /// </summary>
    public long QuarantinedAt { get; private set; }

    /// <summary>The state here is wrong: nothing is applied, served or given away until it is replaced.</summary>
    public bool IsQuarantined => QuarantinedAt > 0;

    /// <summary>
    /// At this index the members' states differ and no strict majority agrees; 0: no such thing was seen.
    /// </summary>
    public long StatesDifferAt { get; private set; }

    /// <summary>When to look again at the latest.</summary>
    public long NextTick => divergence.Deadline;

    /// <summary>Hashes that this replica's applier passed.</summary>
    public void Applied(long now, long term, Configuration configuration, IReadOnlyList<StateMark> marks)
    {
        foreach (StateMark mark in marks)
        {
            divergence.Add(now, self, mark.Index, mark.Hash);
            news = true;
            foreach (Member member in configuration.Members)
            {
                if (member.Id != self)
                {
                    control.Add(Report(member.Id, term, mark));
                }
            }
        }
    }

    /// <summary>Another member's.</summary>
    public void Received(long now, StateReport report)
    {
        divergence.Add(now, report.From, report.Index, report.Hash);
        news = true;
    }

    /// <summary>Checks what was reported since the last time. True: one of the two numbers changed.</summary>
    public bool Compare(long now, Configuration configuration)
    {
        if (!news && now < divergence.Deadline)
        {
            return false;
        }

        news = false;
        (long wrong, long differ) = (QuarantinedAt, StatesDifferAt);
        Note(
            divergence.Validate(
                now,
                [
                    .. configuration
                        .Members.Where(m => m.Role == MemberRole.Voter || m.Role.IsStandby())
                        .Select(m => m.Id),
                ]
            )
        );
        return (wrong, differ) != (QuarantinedAt, StatesDifferAt);
    }

    private void Note(DivergenceVerdict verdict)
    {
        switch (verdict)
        {
            case DivergenceVerdict.Here when QuarantinedAt == 0:
                QuarantinedAt = divergence.FoundAt;
                break;
            case DivergenceVerdict.Undecided when StatesDifferAt == 0:
                StatesDifferAt = divergence.FoundAt;
                break;
        }

        if (divergence.AgreedAt > StatesDifferAt)
        {
            // A member was only slow, or has been replaced since.
            StatesDifferAt = 0;
        }
    }

    /// <summary>This replica's state was replaced.</summary>
    public void Forget()
    {
        divergence.Forget();
        QuarantinedAt = 0;
    }

    private StateReport Report(MemberId to, long term, StateMark mark) =>
        new(self, to, term) { Index = mark.Index, Hash = mark.Hash };
}

/// <summary>The rolling hash at an index (S5).</summary>
internal readonly record struct StateMark(long Index, UInt128 Hash);
