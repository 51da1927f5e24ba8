using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Loom.Simulation.LeaseModel;

/// <summary>
/// The whole cluster with its network. The search compares states by their bytes, so no struct here has padding.
/// Each time is the number of ticks that are left on one member's clock. So time has no end, and the states are finite.
/// A message that was sent stays in the state. Any later step may deliver it, any number of times or never.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal struct State
{
    public const int MaxMembers = 4;

    public InlineArray4<Node> Nodes;
    public InlineArray3<Leadership> Leaderships;

    /// <summary>The holder's requests in their order, which stands for the order of their times h.</summary>
    public InlineArray3<Request> Requests;

    public Holder Holder;

    /// <summary>The entries that any leader or counter has called committed. No member can see this.</summary>
    public Log Committed;

    public byte Restarts;
    public byte Drifts;

    [UnscopedRef]
    public ref Leadership Of(int term) => ref Leaderships[term - 1];
}

internal enum Role : byte
{
    Follower,
    Candidate,

    /// <summary>A candidate by a leader's order. Its requests override promises.</summary>
    OrderedCandidate,
    Leader,
}

[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal struct Node
{
    public Log Log;
    public byte Term;
    public Role Role;
    public bool HasVoted;

    /// <summary>Of a candidate: the members that have voted for it, as bits.</summary>
    public byte Votes;

    /// <summary>Ticks until its promise ends.</summary>
    public byte Bound;
}

/// <summary>The leader of one term, with the messages from it and to it. Its appends are all prefixes of its log.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal struct Leadership
{
    public Log Log;
    public byte Commit;
    public byte Countable;

    /// <summary>The highest match that each member has sent.</summary>
    public InlineArray4<byte> Matches;

    /// <summary>Bit 4 × (d - 1) + n: a round asks for promises of d ticks, and its s + d is n + 1 ticks away.</summary>
    public ushort Rounds;

    /// <summary>For each member: ticks until the latest s + d for which it has sent a promise.</summary>
    public InlineArray4<byte> Promises;

    public bool IsTransferring;

    /// <summary>The members to which a TimeoutNow was sent, as bits.</summary>
    public byte Ordered;

    public Lease Lease;
}

/// <summary>The holder's lease as the leader knows it.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal struct Lease
{
    /// <summary>Ticks until the leader stops waiting.</summary>
    public byte Left;
    public byte Process;
    public byte NewestRequest;
    public byte Received;
    public bool IsRecalled;

    /// <summary>The configuration had prefixes when this lease was granted.</summary>
    public bool HasPrefixes;

    public readonly bool IsOut => Left > 0;
}

/// <summary>A request, and the messages that name it.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal struct Request
{
    /// <summary>Bit 8 × (n - 1) + i: a grant says that <c>received</c> is i, and its h + D is n ticks away.</summary>
    public uint Grants;

    /// <summary>0: this request is not sent yet, or no member can take it any more.</summary>
    public byte Term;
    public byte Process;

    /// <summary>Ticks of the holder's clock since h, up to the longest duration.</summary>
    public byte Age;

    /// <summary>The highest receipt that was sent while this was the newest request.</summary>
    public byte Receipt;

    /// <summary>What the holder had received when it asked. Only scenarios with prefixes keep it.</summary>
    public byte ReceivedBefore;
    public bool IsReleased;
}

/// <summary>What the member that reads knows of its lease.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal struct Holder
{
    public byte Process;

    /// <summary>The number of requests so far.</summary>
    public byte Asked;

    /// <summary>This process uses no grant of so many first requests.</summary>
    public byte Released;

    /// <summary>Ticks until the lease ends.</summary>
    public byte Left;

    /// <summary>The term that granted the lease.</summary>
    public byte Term;
    public byte GrantIndex;
    public byte Received;
}
