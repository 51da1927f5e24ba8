namespace Loom.Simulation.LeaseModel;

/// <summary>
/// Elections and transfers, with G1 and G5. There is no timeout, pre-vote or stickiness: a member that is free of a
/// promise may campaign or vote at any moment.
/// </summary>
internal static class ElectionSteps
{
    public static void Add(Model model, ref State s)
    {
        for (int member = 0; member < State.MaxMembers; member++)
        {
            Role role = s.Nodes[member].Role;
            if (role == Role.Leader)
            {
                model.Follow(ref model.Next(ref s, new(StepKind.StepDown, member)), member, s.Nodes[member].Term);
                Transfer(model, ref s, member);
            }
            else if (model.VotingOf(s.Nodes[member].Log).Has(member))
            {
                Campaign(model, ref s, member);
            }

            if (role is Role.Candidate or Role.OrderedCandidate)
            {
                CollectVotes(model, ref s, member);
            }
        }

        // Any message tells a term. On the other members that only takes steps away, so the model spares it there.
        int newest = Math.Max(Math.Max(s.Nodes[0].Term, s.Nodes[1].Term), Math.Max(s.Nodes[2].Term, s.Nodes[3].Term));
        for (int term = s.Nodes[model.Holder].Term + 1; term <= newest && model.Scenario.Requests > 0; term++)
        {
            model.Follow(ref model.Next(ref s, new(StepKind.LearnTerm, model.Holder, term)), model.Holder, term);
        }
    }

    private static void Campaign(Model model, ref State s, int member)
    {
        Node node = s.Nodes[member];
        bool isFree = node.Bound == 0 || !model.Keeps(Rule.NoCampaignWhileBound);
        if (isFree && Model.Has(model.Scenario.Candidates, member))
        {
            for (int term = node.Term + 1; term <= model.Scenario.Terms; term++)
            {
                Stand(model, ref s, new(StepKind.Campaign, member, term), Role.Candidate);
            }
        }

        for (int term = node.Term; term < model.Scenario.Terms; term++)
        {
            if (Model.Has(s.Of(term).Ordered, member))
            {
                Stand(model, ref s, new(StepKind.TakeOrder, member, term + 1), Role.OrderedCandidate);
            }
        }
    }

    private static void Stand(Model model, ref State s, Step step, Role role)
    {
        ref State next = ref model.Next(ref s, step);
        model.Follow(ref next, step.Member, term: step.X);
        ref Node node = ref next.Nodes[step.Member];
        (node.Role, node.HasVoted, node.Votes) = (role, true, (byte)(1 << step.Member));
    }

    private static void CollectVotes(Model model, ref State s, int member)
    {
        Node candidate = s.Nodes[member];
        Voting voting = model.VotingOf(candidate.Log);
        if (voting.IsQuorum(candidate.Votes) && candidate.Log.Length < Log.Capacity)
        {
            ref State won = ref model.Next(ref s, new(StepKind.Win, member, candidate.Log.Length + 1, candidate.Term));
            (won.Nodes[member].Role, won.Nodes[member].Votes) = (Role.Leader, 0);
            RaftSteps.Append(ref won, member);
        }

        bool overrides = candidate.Role == Role.OrderedCandidate || !model.Keeps(Rule.NoVoteWhileBound);
        for (int other = 0; other < State.MaxMembers; other++)
        {
            Node voter = s.Nodes[other];
            if (
                voting.Has(other)
                && (voter.Bound == 0 || overrides)
                && (voter.Term < candidate.Term || (voter.Term == candidate.Term && !voter.HasVoted))
                && candidate.Log.IsUpToDateWith(voter.Log)
            )
            {
                ref State next = ref model.Next(ref s, new(StepKind.Vote, other, member));
                model.Follow(ref next, other, candidate.Term);
                next.Nodes[other].HasVoted = true;
                next.Nodes[member].Votes |= (byte)(1 << other);
            }
        }
    }

    /// <summary>The leader may order any target, whatever its log holds, and may go on writing meanwhile.</summary>
    private static void Transfer(Model model, ref State s, int leader)
    {
        int term = s.Nodes[leader].Term;
        ref Leadership own = ref s.Of(term);
        if (model.Scenario.Targets == 0 || term == model.Scenario.Terms)
        {
            return;
        }

        if (!own.IsTransferring)
        {
            ref Leadership begun = ref model.Next(ref s, new(StepKind.BeginTransfer, leader)).Of(term);
            begun.IsTransferring = true;
            begun.Lease.IsRecalled |= own.Lease.IsOut && model.Keeps(Rule.TransferRecalls);
            if (own.Ordered != 0)
            {
                Stand(model, ref s, new(StepKind.RenewTerm, leader, term + 1), Role.OrderedCandidate);
            }

            return;
        }

        model.Next(ref s, new(StepKind.GiveUpTransfer, leader)).Of(term).IsTransferring = false;
        bool mayOrder = !own.Lease.IsOut || !model.Keeps(Rule.OrderWaitsForLeases);
        for (int target = 0; mayOrder && target < State.MaxMembers; target++)
        {
            if (target != leader && Model.Has(model.Scenario.Targets, target))
            {
                model.Next(ref s, new(StepKind.Order, leader, target)).Of(term).Ordered |= (byte)(1 << target);
            }
        }
    }
}
