using System.Net;
using NUnit.Framework;
using static Loom.Core.Tests.Values.Trials;

namespace Loom.Core.Tests.Values;

/// <summary>Goal: a value is refused if its copy has the same fields, and yet would behave in another way.</summary>
internal sealed class IdentityTests
{
    [Test]
    public void A_class_that_stands_in_for_an_enum()
    {
        RequireRefusal(new Holder<Priority>(Priority.High), "Holder.Value", "Declare Priority as a record");
        RequireRefusal(Priority.High, "Priority", "Declare Priority as a record");

        Assert.That(Copy(Level.High) == Level.High);
        Assert.That(Copy(new Priority(3)).Rank, Is.EqualTo(3), "it is none of the static instances");
        Assert.That(Copy(Settings.Default).Size, Is.EqualTo(1), "a single static instance is a start value");
    }

    [Test]
    public void A_set_that_would_come_back_as_a_list()
    {
        RequireRefusal(new Holder<ICollection<int>>(new HashSet<int> { 1 }), "Holder.Value", "with its real type");

        Assert.That(Copy(new Holder<HashSet<int>>([1])).Value.Add(1), Is.False);
        Assert.That(
            Copy(new Holder<ICollection<Settings>>(new HashSet<Settings> { new() })).Value,
            Has.Count.EqualTo(1)
        );
    }

    [Test]
    public void The_advice_names_no_class_that_a_library_hides() =>
        RequireRefusal(new Holder<IPAddress>(IPAddress.Loopback), "Holder.Value", "[JsonConverter]");

    internal sealed record Holder<T>(T Value);

    internal sealed class Priority(int rank)
    {
        public static readonly Priority Low = new(1);
        public static readonly Priority High = new(2);

        public int Rank { get; } = rank;
    }

    internal sealed record Level(int Rank)
    {
        public static readonly Level Low = new(1);
        public static readonly Level High = new(2);
    }

    internal sealed class Settings
    {
        public static readonly Settings Default = new();

        public int Size { get; set; } = 1;
    }
}
