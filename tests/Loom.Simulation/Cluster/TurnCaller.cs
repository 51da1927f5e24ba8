using Loom.Core.Model;
using Loom.Core.Transactions;
using Loom.Raft;
using Loom.Simulation.Engine;
using Loom.Store.Apply;
using Loom.Store.Commands;

namespace Loom.Simulation.Cluster;

/// <summary>
/// An application in one process of a member, which updates the hot key again and again (X5). The product's
/// <see cref="TurnQueue"/> and <see cref="TurnWait"/> decide. This class only replaces the tasks and timers of
/// <c>GroupTurn</c> and <c>StoreReplica</c>. It pauses and dies with its process.
/// </summary>
internal sealed class TurnCaller(TurnTraffic traffic, SimMember member, SimRandom random)
{
    private const long PollEvery = 25 * Ns.Millisecond;

    private static readonly KeyRange Hot = KeyRange.Single("T");

    private long ticket;

    public MemberProcess Process { get; } = member.Process;

    private TurnQueue Queue => Process.Machine.Turns;

    private long Milliseconds => Process.Clock.Now / Ns.Millisecond;

    public void Start()
    {
        Queue.Clock = () => Milliseconds;
        Rest();
    }

    private void Rest() => Process.After(random.Between(10, 100) * Ns.Millisecond, Begin);

    private void Begin()
    {
        if (!traffic.IsOn)
        {
            Process.After(Ns.Second, Begin);
            return;
        }

        ticket = traffic.NextTicket();
        Ask(new TurnWait(TurnStep.JoinIfContended, Milliseconds));
    }

    private void Ask(TurnWait wait)
    {
        TurnRequest request = new(ticket, wait.Step, [Hot]);
        if (wait.Step == TurnStep.JoinIfContended && !Queue.HasRivals(request))
        {
            Update(hasPlace: false);
            return;
        }

        Send(new Transaction([], [], []) { Turn = request }, _ =>
            Await(wait, Milliseconds + TurnRequest.RenewalMilliseconds)
        );
    }

    private void Await(TurnWait wait, long until)
    {
        int? ahead = Queue.PlacesAhead(ticket);
        if (ahead > 0 && Milliseconds < until)
        {
            Process.After(PollEvery, () => Await(wait, until));
        }
        else if (wait.Continues(ahead, Milliseconds))
        {
            traffic.Waited(member);
            Ask(wait);
        }
        else
        {
            Update(hasPlace: ahead is not null);
        }
    }

    /// <summary>Reads the key, takes the time of a transaction's function, and writes if the key is unchanged.</summary>
    private void Update(bool hasPlace)
    {
        Compare unchanged = new(Hot, CompareTarget.Mod, CompareOperator.Equal, ReadRevision());
        Transaction update = new([unchanged], [new PutOperation(Hot.Start, default)], [])
        {
            Turn = new TurnRequest(ticket, TurnStep.Use, []),
        };
        Process.After(random.Between(1, 200) * Ns.Millisecond, () =>
            Send(update, outcome => Updated(outcome, hasPlace))
        );
    }

    private void Updated(Outcome outcome, bool hasPlace)
    {
        if (outcome is { Code: 0, Branch: 1 })
        {
            traffic.Committed(member);
            Rest();
        }
        else
        {
            Ask(new TurnWait(hasPlace ? TurnStep.Renew : TurnStep.Join, Milliseconds));
        }
    }

    /// <summary>Returns 0 if the replica cannot serve the key, so that the update loses.</summary>
    private long ReadRevision()
    {
        try
        {
            return member.Range(new RangeQuery(Hot) { KeysOnly = true }).KeyValues is [{ } pair]
                ? pair.ModRevision.Number
                : 0;
        }
        catch (LoomException)
        {
            return 0;
        }
    }

    private void Send(Transaction transaction, Action<Outcome> then)
    {
        byte[] payload = CommandWriter.Encode(new TransactionCommand(transaction));
        SimMember.Ticket proposal = member.Propose(payload, 5 * Ns.Second, done =>
        {
            if (done.Succeeded && traffic.IsOn)
            {
                Process.After(Ns.Microsecond, () => then(done.Result.Outcome));
            }
            else
            {
                Rest();
            }
        });

        // The next process gets a caller of its own.
        proposal.OnProcessEnd = static () => { };
    }
}
