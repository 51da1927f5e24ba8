using Loom.Store.Mvcc;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Mvcc;

/// <summary>
/// Goal: an entry changes in place, and no reader sees a mixture of two states. Method: the writer changes two keys as
/// fast as it can, and each field of a state follows from its revision. A reader checks that in gets and in both walks.
/// </summary>
internal sealed class TornEntryTests
{
    private const int Revisions = 1_500_000;

    private static readonly byte[][] Keys =
    [
        [1],
        [2],
    ];

    private readonly KeyIndex index = new();
    private long published;
    private long compacted;

    [Test]
    [Category(Tier.Slow)]
    public async Task No_get_or_walk_sees_a_mixture_of_two_states()
    {
        Write(1);
        Task<string?> reader = Task.Factory.StartNew(
            Read,
            default,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
        for (long revision = 2; revision <= Revisions && !reader.IsCompleted; revision++)
        {
            Write(revision);
            if (revision % 64 == 0)
            {
                Volatile.Write(ref compacted, revision - 32);
                while (!index.Compact(revision - 32, 100, [])) { }
            }
        }

        Assert.That(await reader, Is.Null);
    }

    private static KeyHead HeadOf(long revision, int sub) =>
        new(new(revision, sub), false, 1, revision, new((ulong)revision, (int)revision));

    private void Write(long revision)
    {
        for (int sub = 0; sub < Keys.Length; sub++)
        {
            KeyHead head = HeadOf(revision, sub);
            index.Put(Keys[sub], head.At, head.Create, head.Version, head.Mark);
        }

        index.Publish();
        Volatile.Write(ref published, revision);
    }

    private string? Read()
    {
        for (long revision; (revision = Volatile.Read(ref published)) < Revisions; )
        {
            Check check = new(revision);
            index.Visit([], [], revision, ref check);
            index.VisitVersions([], RecordKey.BeforeAll, revision, revision, ref check);
            _ = index.TryFindHead(Keys[0], revision, out KeyHead head) && check.Visit(Keys[0], head);

            // A reader that compaction has overtaken is turned away.
            if (check.Right != 5 && revision >= Volatile.Read(ref compacted))
            {
                return $"{check.Right} of 5 responses at revision {revision} are right";
            }
        }

        return null;
    }

    private struct Check(long revision) : IKeyVisitor, IVersionVisitor
    {
        public int Right { get; private set; }

        // Only the newest version has a mark.
        public bool Visit(ReadOnlySpan<byte> key, in KeyHead head) =>
            Count(
                HeadOf(revision, key[0] - 1) is var right && (head == right || head == right with { Mark = default })
            );

        public bool Visit(ReadOnlySpan<byte> key, RecordKey at, bool isNewest) =>
            Count(isNewest && at == new RecordKey(revision, key[0] - 1));

        private bool Count(bool isRight)
        {
            Right += isRight ? 1 : -100;
            return true;
        }
    }
}
