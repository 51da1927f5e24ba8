using System.Numerics;

namespace Loom.Simulation.LeaseModel;

/// <summary>Promises (G1), requests and grants (G2), receipts (G3) and releases (G5).</summary>
internal static class LeaseSteps
{
    public static void Add(Model model, ref State s)
    {
        for (int member = 0; member < State.MaxMembers; member++)
        {
            if (s.Nodes[member].Role == Role.Leader && HasLeases(model, s.Nodes[member].Term))
            {
                SendRound(model, ref s, member);
                TakeRounds(model, ref s, member);
                for (int request = 0; request < s.Holder.Asked; request++)
                {
                    if (s.Requests[request].Term == s.Nodes[member].Term)
                    {
                        Grant(model, ref s, member, request);
                        TakeReceipts(model, ref s, member, request);
                        TakeRelease(model, ref s, member, request);
                    }
                }
            }
        }

        Ask(model, ref s);
        TakeGrants(model, ref s);
        Release(model, ref s);
    }

    private static bool HasLeases(Model model, int term) =>
        term >= model.Scenario.LeaseTerms.First && term <= model.Scenario.LeaseTerms.Last;

    private static void SendRound(Model model, ref State s, int leader)
    {
        (int term, Log log) = (s.Nodes[leader].Term, s.Nodes[leader].Log);
        int bound = model.VotingOf(log).Duration;

        // A new leader may know all that was committed before it.
        bool isCommitted = s.Committed.StartsWith(log.Prefix(log.ConfigurationIndex));
        if (bound == 0 || (!isCommitted && model.Keeps(Rule.ConfigurationIsCommitted)))
        {
            return;
        }

        int longest = model.Keeps(Rule.PromiseIsAtMostTheBound) ? bound : bound + 1;
        for (byte duration = (byte)(model.Scenario.HasShortPromises ? 1 : bound); duration <= longest; duration++)
        {
            ref State next = ref model.Next(ref s, new(StepKind.SendRound, leader, duration));
            next.Of(term).Rounds |= (ushort)(1 << (5 * (duration - 1)));
            next.Of(term).Promises[leader] = Math.Max(next.Of(term).Promises[leader], duration);
            if (model.Keeps(Rule.LeaderPromisesToo))
            {
                next.Nodes[leader].Bound = Math.Max(next.Nodes[leader].Bound, duration);
            }
        }
    }

    /// <summary>A round that is too old for a lease would only bind its receiver. So the model has lost it.</summary>
    private static void TakeRounds(Model model, ref State s, int leader)
    {
        int term = s.Nodes[leader].Term;
        ref Leadership own = ref s.Of(term);
        for (int member = 0; own.Rounds != 0 && member < State.MaxMembers; member++)
        {
            if (
                member == leader
                || !Model.Has(model.Voters, member)
                || s.Nodes[member].Term > term
                || (
                    own.Matches[member] < own.Log.ConfigurationIndex && model.Keeps(Rule.AskOnlyMemberWithConfiguration)
                )
            )
            {
                continue;
            }

            for (uint rounds = own.Rounds; rounds != 0; rounds &= rounds - 1)
            {
                (int asked, int remains) = Math.DivRem(BitOperations.TrailingZeroCount(rounds), 4);

                // A member's own newest configuration may be one that a former leader has appended, and never committed.
                byte duration = (byte)(
                    model.Keeps(Rule.PromiseLastsLeadersDuration)
                        ? asked + 1
                        : model.VotingOf(s.Nodes[member].Log).Duration
                );
                int surplus = model.Keeps(Rule.PromiseCountsItsOwnDuration)
                    ? 0
                    : model.VotingOf(own.Log).Duration - duration;
                byte left = (byte)(remains + 1 + surplus);
                ref State next = ref model.Next(ref s, new(StepKind.Promise, member, duration, term));
                model.Follow(ref next, member, term);
                next.Nodes[member].Bound = Math.Max(next.Nodes[member].Bound, duration);
                next.Of(term).Promises[member] = Math.Max(own.Promises[member], left);
            }
        }
    }

    private static void Ask(Model model, ref State s)
    {
        Node node = s.Nodes[model.Holder];
        if (s.Holder.Asked < model.Scenario.Requests && node.Role == Role.Follower && HasLeases(model, node.Term))
        {
            ref State next = ref model.Next(ref s, new(StepKind.Ask, model.Holder, s.Holder.Asked));
            next.Requests[next.Holder.Asked++] = new Request
            {
                Term = node.Term,
                Process = s.Holder.Process,
                Receipt = s.Holder.Received,
                ReceivedBefore = model.HasPrefixes ? s.Holder.Received : (byte)0,
            };
        }
    }

    private static void Grant(Model model, ref State s, int leader, int number)
    {
        int term = s.Nodes[leader].Term;
        ref Leadership own = ref s.Of(term);
        Request request = s.Requests[number];
        bool renews = own.Lease.IsOut && own.Lease.Process == request.Process;
        if (
            own.IsTransferring
            || (own.Ordered != 0 && model.Keeps(Rule.NoGrantAfterOrder))
            || (own.Lease.IsRecalled && model.Keeps(Rule.RecalledLeaseIsNotRenewed))
            || (own.Lease.IsOut && !renews && model.Keeps(Rule.OneLeaseForEachMember))
        )
        {
            return;
        }

        bool hasPrefixes = model.VotingOf(own.Log).HasPrefixes;
        if (!renews && hasPrefixes && !KnowsPrefixes(model, own.Log, request))
        {
            return;
        }

        byte first = model.Keeps(Rule.ReceivedBeginsAtLastIndex) ? (byte)own.Log.Length : own.Commit;
        Lease lease = renews
            ? own.Lease
            : new Lease
            {
                Process = request.Process,
                Received = first,
                HasPrefixes = hasPrefixes,
            };
        lease.NewestRequest = Math.Max(lease.NewestRequest, (byte)number);
        int margin = model.Margin(Rule.GrantHasMargin);

        // The newest promises may not have arrived yet, so the leader may build on any older round.
        for (int left = model.Promised(ref s, term); left > margin; left--)
        {
            int ticks = (model.Keeps(Rule.GrantSubtractsAgeOfRound) ? left : model.VotingOf(own.Log).Duration) - margin;
            int wait = model.Keeps(Rule.LeaderWaitsBeyondMargin) ? left : left - margin;
            ref State next = ref model.Next(ref s, new(StepKind.Grant, leader, number, ticks, lease.Received));
            next.Of(term).Lease = lease with { Left = Math.Max(lease.Left, (byte)wait) };

            // A grant that has ended before it arrives could only raise the holder's index. The model loses it.
            int usable = model.Keeps(Rule.LeaseCountsFromRequest) ? ticks - request.Age : ticks;
            next.Requests[number].Grants |= usable > 0 ? 1u << ((8 * (usable - 1)) + lease.Received) : 0;
        }
    }

    /// <summary>G9: the request shows that the holder's log has the leader's configuration, and none of a former leader.</summary>
    private static bool KnowsPrefixes(Model model, Log log, Request request) =>
        (request.ReceivedBefore >= log.ConfigurationIndex || !model.Keeps(Rule.HolderHasConfiguration))
        && (log.TermAt(request.ReceivedBefore) == request.Term || !model.Keeps(Rule.HolderHasEntryOfTerm));

    private static void TakeGrants(Model model, ref State s)
    {
        for (int number = 0; number < s.Holder.Asked; number++)
        {
            Request request = s.Requests[number];
            if (
                request.Term != s.Nodes[model.Holder].Term
                || (request.Process != s.Holder.Process && model.Keeps(Rule.GrantNamesProcess))
                || (number < s.Holder.Released && model.Keeps(Rule.ReleaseVoidsEarlierGrants))
            )
            {
                continue;
            }

            for (uint grants = request.Grants; grants != 0; grants &= grants - 1)
            {
                int bit = BitOperations.TrailingZeroCount(grants);
                (byte left, byte index) = ((byte)((bit / 8) + 1), (byte)(bit % 8));
                ref Holder next = ref model
                    .Next(ref s, new(StepKind.TakeGrant, model.Holder, number, left, index))
                    .Holder;
                next.Left = Math.Max(next.Left, left);
                next.GrantIndex = Math.Max(next.GrantIndex, index);
                next.Term = request.Term;
            }
        }
    }

    private static void TakeReceipts(Model model, ref State s, int leader, int number)
    {
        int term = s.Nodes[leader].Term;
        (Lease lease, Request request) = (s.Of(term).Lease, s.Requests[number]);
        if (
            lease.IsOut
            && (!lease.IsRecalled || !model.Keeps(Rule.RecalledLeaseTakesNoReceipt))
            && (lease.Process == request.Process || !model.Keeps(Rule.ReceiptNamesProcess))
        )
        {
            for (int index = lease.Received + 1; index <= request.Receipt; index++)
            {
                model.Next(ref s, new(StepKind.TakeReceipt, leader, index)).Of(term).Lease.Received = (byte)index;
            }
        }
    }

    /// <summary>The holder may release at any moment. That covers each recall, however late it arrives.</summary>
    private static void Release(Model model, ref State s)
    {
        int newest = s.Holder.Asked - 1;
        if (model.Scenario.HasReleases && newest >= s.Holder.Released)
        {
            ref State next = ref model.Next(ref s, new(StepKind.Release, model.Holder, newest));
            next.Requests[newest].IsReleased |= s.Requests[newest].Process == s.Holder.Process;
            next.Holder.Released = s.Holder.Asked;
            next.Holder.Left = model.Keeps(Rule.ReleaseStopsReads) ? (byte)0 : s.Holder.Left;
        }
    }

    private static void TakeRelease(Model model, ref State s, int leader, int number)
    {
        int term = s.Nodes[leader].Term;
        (Lease lease, Request request) = (s.Of(term).Lease, s.Requests[number]);

        // The clocks of two processes have nothing in common, so the time of either may look like the later one.
        bool ends =
            lease.Process == request.Process
                ? number >= lease.NewestRequest || !model.Keeps(Rule.OldReleaseEndsNothing)
                : !model.Keeps(Rule.ReleaseNamesProcess);
        if (lease.IsOut && request.IsReleased && ends)
        {
            model.Next(ref s, new(StepKind.TakeRelease, leader, number)).Of(term).Lease = default;
        }
    }
}
