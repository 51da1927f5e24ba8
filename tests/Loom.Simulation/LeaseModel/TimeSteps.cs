namespace Loom.Simulation.LeaseModel;

/// <summary>Clocks and restarts. A pause needs no step: any number of ticks may pass while a member does nothing.</summary>
internal static class TimeSteps
{
    private const int AllClocks = (1 << State.MaxMembers) - 1;

    public static void Add(Model model, ref State s)
    {
        Tick(model, ref model.Next(ref s, new(StepKind.Tick)), AllClocks);
        for (int clocks = 1; s.Drifts < model.Scenario.Drift && clocks < AllClocks; clocks++)
        {
            ref State next = ref model.Next(ref s, new(StepKind.Drift, X: clocks));
            next.Drifts++;
            Tick(model, ref next, clocks);
        }

        for (int member = 0; s.Restarts < model.Scenario.Restarts && member < State.MaxMembers; member++)
        {
            if (Model.Has(model.Scenario.Restarting, member))
            {
                Restart(model, ref s, member);
            }
        }
    }

    private static void Tick(Model model, ref State s, int clocks)
    {
        for (int member = 0; member < State.MaxMembers; member++)
        {
            ref Node node = ref s.Nodes[member];
            if (Model.Has(clocks, member))
            {
                CountDown(ref node.Bound);
                if (node.Role == Role.Leader)
                {
                    TickLeader(model, ref s.Of(node.Term));
                }
            }
        }

        if (Model.Has(clocks, model.Holder))
        {
            CountDown(ref s.Holder.Left);
            foreach (ref Request request in s.Requests)
            {
                request.Age = (byte)Math.Min(request.Age + 1, model.LongestDuration);
                request.Grants >>= model.Keeps(Rule.LeaseCountsFromRequest) ? 8 : 0;
            }
        }
    }

    private static void TickLeader(Model model, ref Leadership own)
    {
        own.Rounds = (ushort)((own.Rounds >> 1) & 0x7777);
        CountDown(ref own.Lease.Left);
        own.Lease = own.Lease.IsOut ? own.Lease : default;

        // A promise that counts from its response never ages, because the response may arrive at any time.
        for (int member = 0; member < State.MaxMembers && model.Keeps(Rule.PromiseCountsFromSending); member++)
        {
            CountDown(ref own.Promises[member]);
        }
    }

    private static void CountDown(ref byte ticks) => ticks = (byte)Math.Max(ticks - 1, 0);

    private static void Restart(Model model, ref State s, int member)
    {
        int bound = model.Keeps(Rule.StartBinds) ? BoundAtStart(model, s.Nodes[member].Log, s.Committed) : 0;
        ref State next = ref model.Next(ref s, new(StepKind.Restart, member, bound));
        next.Restarts++;
        model.Follow(ref next, member, s.Nodes[member].Term);
        next.Nodes[member].Bound = (byte)bound;
        if (member == model.Holder)
        {
            next.Holder = new Holder
            {
                Process = (byte)(s.Holder.Process + 1),
                Asked = s.Holder.Asked,
                Left = model.Keeps(Rule.LeaseEndsWithProcess) ? (byte)0 : s.Holder.Left,
                Term = s.Holder.Term,
            };
        }
    }

    /// <summary>G1. The member knows of each commit that it can know of, because that binds it least.</summary>
    private static int BoundAtStart(Model model, Log log, Log committed)
    {
        int bound = model.VotingOf(log).Duration;
        while (model.Keeps(Rule.StartIgnoresUncommittedConfiguration) && !committed.StartsWith(log))
        {
            log = log.Prefix(log.Length - 1);
            bound = Math.Max(bound, model.VotingOf(log).Duration);
        }

        return bound;
    }
}
