using Loom.Platform;
using Loom.Raft.Transport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Transport;

/// <summary>T6: no single date moves the agreed one. Errors are in seconds from the true date.</summary>
internal sealed class MemberDatesTests
{
    private const double Year = 365 * 86_400;
    private const long Second = 1_000_000_000;

    [Test]
    public void One_wrong_date_of_three_moves_no_member(
        [Values(Year, -20 * Year, 3)] double wrong,
        [Values] bool isFromStart
    )
    {
        World world = new();
        Machine[] all = [world.Add(isFromStart ? wrong : 0), world.Add(), world.Add()];
        world.Talk(1, all);
        all[0].Error = wrong;
        Assert.That(all.Select(one => one.AgreedError), Is.All.Zero, "before the next pong");
        world.Talk(600, all);
        Assert.That(all.Select(one => one.AgreedError), Is.All.Zero);
        Assert.That(all[0].Date.OwnAhead!.Value.TotalSeconds, Is.EqualTo(wrong));

        world.Talk(600, all[0], all[1]);
        Assert.That(all.Select(one => one.AgreedError), Is.All.Zero, "a right member is down, too");

        Machine restarted = new(world, all[0].Name) { Error = wrong };
        world.Talk(600, restarted, all[1]);
        Assert.That((restarted.AgreedError, all[1].AgreedError), Is.EqualTo((0d, 0d)), "and the wrong one restarts");
    }

    [Test]
    public void Two_members_that_start_with_different_dates_agree_on_none_until_a_third_comes(
        [Values(Year, -Year)] double wrong
    )
    {
        World world = new();
        Machine[] two = [world.Add(wrong), world.Add()];
        world.Talk(600, two);
        Assert.That(two.Select(one => (one.Date.Offset, one.Dates.Disagree)), Is.All.EqualTo(((long?)null, true)));

        world.Talk(1, [.. two, world.Add()]);
        Assert.That(two.Select(one => (one.AgreedError, one.Dates.Disagree)), Is.All.EqualTo((0d, false)));
    }

    [Test]
    public void The_cluster_follows_when_most_dates_are_set()
    {
        World world = new();
        Machine[] all = [world.Add(-Year), world.Add(-Year), world.Add(-Year)];
        world.Talk(1, all);
        all[0].Error = all[1].Error = 0;
        world.Talk(1, all);
        Assert.That(all.Select(one => one.AgreedError), Is.All.Zero);
    }

    [Test]
    public void Pongs_that_waited_through_a_freeze_move_nothing()
    {
        World world = new();
        Machine[] all = [world.Add(Year), world.Add(), world.Add()];
        world.Talk(1, all);
        Pong[] waiting = [.. all[1..].Select(one => one.Dates.Respond(world.Now, world.Now))];
        world.Now += 3600 * Second;
        all[0].Dates.Note(all[1].Name, waiting[0], world.Now);
        all[0].Dates.Note(all[2].Name, waiting[1], world.Now);
        Assert.That(all[0].AgreedError, Is.Zero);
    }

    [Test]
    public void A_member_that_is_alone_follows_only_a_step_that_lasts()
    {
        World world = new();
        Machine alone = world.Add();
        double After(int seconds, double error)
        {
            alone.Error = error;
            for (int i = 0; i < seconds; i++)
            {
                alone.Dates.TickAlone(world.Now += Second);
            }

            return alone.AgreedError;
        }

        double[] errors = [After(1, 0), After(59, Year), After(1, 0), After(59, Year), After(2, Year)];
        Assert.That(errors, Is.EqualTo([0, 0, 0, 0, Year]));
    }

    private sealed class World
    {
        private int members;

        public long Now { get; set; } = Second;

        public long TrueDate => new DateTime(2030, 1, 1, 0, 0, 0, DateTimeKind.Utc).Ticks + (Now / 100);

        public Machine Add(double error = 0) => new(this, $"m{++members}") { Error = error };

        public void Talk(int seconds, params Machine[] running)
        {
            for (int i = 0; i < 2 * seconds; i++, Now += Second / 2)
            {
                foreach (
                    (Machine asks, Machine responds) in from a in running
                    from b in running
                    where a != b
                    select (a, b)
                )
                {
                    asks.Dates.Note(responds.Name, responds.Dates.Respond(Now, Now), Now);
                }
            }
        }
    }

    private sealed class Machine
    {
        private readonly World world;

        public Machine(World world, string name)
        {
            (this.world, Name) = (world, name);
            Date = new AgreedDate(() => world.Now, () => world.TrueDate + TimeSpan.FromSeconds(Error).Ticks);
            Dates = new MemberDates(Date, process: 1, 3 * Second);
        }

        public string Name { get; }

        public AgreedDate Date { get; }

        public MemberDates Dates { get; }

        public double Error { get; set; }

        public double AgreedError => TimeSpan.FromTicks(Date.Read().UtcTicks - world.TrueDate).TotalSeconds;
    }
}
