namespace Loom.Simulation.LeaseModel;

/// <summary>The log: appends, configurations and commits, with G3, G9 and E9. An append is flushed when it arrives.</summary>
internal static class RaftSteps
{
    public static void Add(Model model, ref State s)
    {
        for (int member = 0; member < State.MaxMembers; member++)
        {
            if (s.Nodes[member].Role == Role.Leader)
            {
                Propose(model, ref s, member);
                Commit(model, ref s, member);
                MakeCountable(model, ref s, member);
            }

            if (Model.Has(model.Voters, member) || member == model.Holder)
            {
                TakeAppends(model, ref s, member);
            }
        }

        Count(model, ref s);
    }

    public static void Append(ref State s, int leader, bool isConfiguration = false, bool isOutside = false)
    {
        ref Node node = ref s.Nodes[leader];
        ref Leadership own = ref s.Of(node.Term);
        own.Log = node.Log = node.Log.Append(node.Term, isConfiguration, isOutside);
        own.Matches[leader] = (byte)node.Log.Length;
    }

    private static void Propose(Model model, ref State s, int leader)
    {
        (int term, Log log) = (s.Nodes[leader].Term, s.Nodes[leader].Log);
        if (log.Length < model.Scenario.Writes && term >= model.Scenario.FirstTermWithWrites)
        {
            Append(ref model.Next(ref s, new(StepKind.Write, leader, log.Length + 1)), leader);
            if (model.HasPrefixes)
            {
                Append(
                    ref model.Next(ref s, new(StepKind.WriteOutside, leader, log.Length + 1)),
                    leader,
                    isOutside: true
                );
            }
        }

        // E4: one change at a time, after an entry of this term. A leader does not take itself out.
        int commit = s.Of(term).Commit;
        int wanted = log.Configuration + 1;
        if (
            wanted < model.Scenario.Configurations.Length
            && model.Scenario.Configurations[wanted].Has(leader)
            && log.Length < Log.Capacity
            && commit >= log.ConfigurationIndex
            && log.TermAt(commit) == term
        )
        {
            ref State next = ref model.Next(ref s, new(StepKind.Configure, leader, log.Length + 1, wanted));
            Append(ref next, leader, isConfiguration: true);
            ref Leadership own = ref next.Of(term);
            own.Lease.IsRecalled |= own.Lease.IsOut && model.Keeps(Rule.ConfigurationRecalls);

            // A round that is still under way would only bind its receiver. So the model loses it.
            own.Rounds = 0;
            own.Promises = model.Keeps(Rule.ConfigurationVoidsRounds) ? default : own.Promises;
        }
    }

    /// <summary>Also the appends of a leader that is gone. An append that the log holds already cuts nothing.</summary>
    private static void TakeAppends(Model model, ref State s, int member)
    {
        int first = s.Nodes[member].Term + (s.Nodes[member].Role == Role.Leader ? 1 : 0);
        for (int term = first; term <= model.Scenario.Terms; term++)
        {
            Log log = s.Of(term).Log;
            for (int last = 1; last <= log.Length; last++)
            {
                ref State next = ref model.Next(ref s, new(StepKind.TakeAppend, member, last, term));
                model.Follow(ref next, member, term);

                // The log of a holder that never votes matters only for the prefixes that it reads there.
                if (Model.Has(model.Voters, member) || model.HasPrefixes)
                {
                    ref Log own = ref next.Nodes[member].Log;
                    own = own.StartsWith(log.Prefix(last)) ? own : log.Prefix(last);
                }

                if (Model.Has(model.Voters, member))
                {
                    next.Of(term).Matches[member] = Math.Max(next.Of(term).Matches[member], (byte)last);
                }

                if (member == model.Holder && model.Scenario.Requests > 0)
                {
                    Receive(ref next, last);
                }
            }
        }
    }

    private static void Receive(ref State s, int last)
    {
        s.Holder.Received = Math.Max(s.Holder.Received, (byte)last);
        if (s.Holder.Asked > s.Holder.Released && s.Requests[s.Holder.Asked - 1].Process == s.Holder.Process)
        {
            s.Requests[s.Holder.Asked - 1].Receipt = s.Holder.Received;
        }
    }

    private static void Commit(Model model, ref State s, int leader)
    {
        int term = s.Nodes[leader].Term;
        ref Leadership own = ref s.Of(term);
        int limit = model.VotingOf(own.Log).Reached(own.Matches);
        if (own.Lease.IsOut && model.Keeps(Rule.CommitWaitsForReceipt))
        {
            limit = Math.Min(limit, Allowed(model, ref own));
        }

        for (int index = own.Commit + 1; index <= limit; index++)
        {
            if (own.Log.TermAt(index) == term)
            {
                ref State next = ref model.Next(ref s, new(StepKind.Commit, leader, index));
                next.Of(term).Commit = (byte)index;
                NoteCommitted(ref next, own.Log.Prefix(index));
            }
        }
    }

    private static void MakeCountable(Model model, ref State s, int leader)
    {
        int term = s.Nodes[leader].Term;
        ref Leadership own = ref s.Of(term);
        int limit = model.Scenario.HasCounters ? CountableLimit(model, ref own) : 0;
        for (int index = Math.Max(own.Countable, own.Commit) + 1; index <= limit; index++)
        {
            model.Next(ref s, new(StepKind.MakeCountable, leader, index)).Of(term).Countable = (byte)index;
        }
    }

    private static int CountableLimit(Model model, ref Leadership own)
    {
        if (own.Lease.HasPrefixes)
        {
            return model.Keeps(Rule.CountingStopsAtAwaitedEntry) ? Allowed(model, ref own) : own.Log.Length;
        }

        return own.Lease.IsOut && model.Keeps(Rule.NothingCountableBesideLease) ? 0 : own.Log.Length;
    }

    /// <summary>The index up to which the lease that is out lets entries commit (G3, G9).</summary>
    private static int Allowed(Model model, ref Leadership own)
    {
        bool hasPrefixes = model.Keeps(Rule.LeaseKeepsItsPrefixes)
            ? own.Lease.HasPrefixes
            : model.VotingOf(own.Log).HasPrefixes;
        int allowed = own.Lease.Received;
        while (hasPrefixes && allowed < own.Log.Length && Passes(model, own.Log, allowed + 1))
        {
            allowed++;
        }

        return allowed;
    }

    private static bool Passes(Model model, Log log, int index) =>
        log.IsOutside(index) || (log.IsConfiguration(index) && !model.Keeps(Rule.ConfigurationWaitsForHolder));

    /// <summary>E9. The counter is any member, and it may count after the leader is gone.</summary>
    private static void Count(Model model, ref State s)
    {
        for (int term = 1; term <= model.Scenario.Terms; term++)
        {
            ref Leadership own = ref s.Of(term);
            for (int index = s.Committed.Length + 1; index <= own.Countable; index++)
            {
                Log log = own.Log.Prefix(index);
                if (
                    log.LastTerm == term
                    && log.ConfigurationIndex <= s.Committed.Length
                    && model.VotingOf(log).Reached(own.Matches) >= index
                )
                {
                    NoteCommitted(ref model.Next(ref s, new(StepKind.Count, 0, index, term)), log);
                }
            }
        }
    }

    private static void NoteCommitted(ref State s, Log log)
    {
        if (log.StartsWith(s.Committed))
        {
            s.Committed = log;
        }
        else if (!s.Committed.StartsWith(log))
        {
            throw new InvalidOperationException("The model's own Raft has committed two entries at one index.");
        }
    }
}
