using System.ComponentModel;
using NUnit.Framework;
using static Loom.Core.Tests.Values.Trials;

namespace Loom.Core.Tests.Values;

/// <summary>Goal: records that lack fields are read cheaply, and one never gets the values of another.</summary>
internal sealed class MissingFieldTests
{
    [Test]
    public void Each_set_and_order_of_members_is_read_right()
    {
        Random random = new(1);
        for (int round = 0; round < 640; round++)
        {
            // A member may be drawn twice.
            int[] expected = [1, 2, 3, 4];
            List<string> members = [];
            foreach (int member in random.GetItems<int>([0, 1, 2, 3], random.Next(6)))
            {
                expected[member] = random.Next(10);
                members.Add($"\"{"ABCD"[member]}\":{expected[member]}");
            }

            string json = $"{{{string.Join(',', members)}}}";
            Numbers read = Read<Numbers>(json);
            int[] actual = [read.A, read.B, read.C, read.D];
            Assert.That(actual, Is.EqualTo(expected), json);
        }
    }

    [Test]
    public void Two_old_records_do_not_share_the_default_of_a_new_field()
    {
        Read<Basket>("""{"Owner":"ann"}""").Lines.Add("tea");
        Assert.That(Read<Basket>("""{"Owner":"bob"}""").Lines, Is.Empty);
    }

    [Test]
    public void An_old_record_allocates_about_as_much_as_a_new_one()
    {
        ILoomSerializer<Basket> serializer = LoomSerializer.Json<Basket>();
        long whole = BytesToRead([.. """{"Owner":"ann","Lines":["gift for ann"]}"""u8]);

        Assert.That(BytesToRead([.. """{"Owner":"ann"}"""u8]), Is.LessThan(2 * whole));

        long BytesToRead(byte[] json) =>
            Enumerable
                .Range(0, 5)
                .Min(_ =>
                {
                    long before = GC.GetAllocatedBytesForCurrentThread();
                    serializer.Deserialize(json);
                    return GC.GetAllocatedBytesForCurrentThread() - before;
                });
    }

    internal sealed record Numbers(int A = 1, int B = 2, int C = 3)
    {
        [DefaultValue(4)]
        public int D { get; init; } = 4;
    }

    internal sealed record Basket(string Owner)
    {
        public List<string> Lines { get; init; } = [];
    }
}
