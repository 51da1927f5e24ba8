using System.Numerics;

namespace Loom.Simulation.LeaseModel;

/// <param name="Voters">The members that vote, as bits.</param>
/// <param name="Duration">L, in ticks, at most 4. 0: there are no leases.</param>
/// <param name="Outgoing">The old half of a joint configuration.</param>
/// <param name="HasPrefixes">Leases cover only some of the keys (G9). Otherwise they cover all.</param>
internal readonly record struct Voting(int Voters, int Duration, int Outgoing = 0, bool HasPrefixes = false)
{
    public bool IsJoint => Outgoing != 0;

    public bool Has(int member) => ((Voters | Outgoing) & (1 << member)) != 0;

    public bool IsQuorum(int members) => IsMajority(members, Voters) && (!IsJoint || IsMajority(members, Outgoing));

    /// <summary>The greatest value that a quorum has reached.</summary>
    public int Reached(ReadOnlySpan<byte> values)
    {
        for (int value = 1; ; value++)
        {
            int members = 0;
            for (int member = 0; member < values.Length; member++)
            {
                members |= values[member] >= value ? 1 << member : 0;
            }

            if (!IsQuorum(members))
            {
                return value - 1;
            }
        }
    }

    private static bool IsMajority(int members, int half) =>
        2 * BitOperations.PopCount((uint)(members & half)) > BitOperations.PopCount((uint)half);
}

/// <summary>The bounds of one search. At the start, A leads term 1. Sets of members are bits.</summary>
internal sealed record Scenario(string Name)
{
    public const int A = 1;
    public const int B = 2;
    public const int C = 4;
    public const int D = 8;

    /// <summary>The first is in force at the start. Any leader may append the one after its newest.</summary>
    public Voting[] Configurations { get; init; } = [new(A | B | C, Duration: 1)];

    /// <summary>The one member that asks for leases. Each leader has its own lease besides.</summary>
    public int Holder { get; init; } = D;

    /// <summary>The holder's requests in all, at most 3. Each may be granted any number of times.</summary>
    public int Requests { get; init; } = 1;

    /// <summary>The last term, at most 3.</summary>
    public int Terms { get; init; } = 2;

    /// <summary>The terms whose leaders ask for promises.</summary>
    public (int First, int Last) LeaseTerms { get; init; } = (1, 1);

    /// <summary>A leader appends a write only at an index up to this one.</summary>
    public int Writes { get; init; }

    /// <summary>The leaders of earlier terms append no write.</summary>
    public int FirstTermWithWrites { get; init; } = 1;

    /// <summary>The members that may campaign without an order.</summary>
    public int Candidates { get; init; }

    /// <summary>The members to which a leader may transfer leadership.</summary>
    public int Targets { get; init; }

    public int Restarting { get; init; }

    public int Restarts { get; init; }

    /// <summary>The number of ticks that any of the clocks may miss while the others run. The margin is as large.</summary>
    public int Drift { get; init; }

    /// <summary>Each round asks for promises of any duration up to L. Otherwise all last L.</summary>
    public bool HasShortPromises { get; init; }

    public bool HasReleases { get; init; }

    public bool HasCounters { get; init; }

    /// <summary>Some configuration has prefixes, so a leader may also append writes outside of them.</summary>
    public bool HasPrefixes => Array.Exists(Configurations, static one => one.HasPrefixes);

    public override string ToString() => Name;
}
