using System.Text;
using Loom.Store.Commands;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Storage;

/// <summary>A member that fits into its memory while it runs must also fit when it starts.</summary>
internal sealed class StartMemoryTests
{
    [Test]
    [Category(Tier.Slow)]
    public void Keys_that_came_and_went_before_the_compaction_take_no_room_in_the_index()
    {
        string root = Directory.CreateTempSubdirectory("loom-start-").FullName;
        try
        {
            long running;
            using (CheckpointDirectory live = new(root))
            {
                for (int i = 0; i < 50_000; i++)
                {
                    Put(live, $"session/{i}");
                }

                live.Apply(CommandWriter.Encode(new DeleteCommand(new(KeyRange.Prefix("session/")))));
                Put(live, "session/7");
                live.Compact(live.Machine.Revision);
                live.Checkpoint();
                running = live.Machine.Index.SlabBytes;
            }

            using CheckpointDirectory again = new(root);

            Assert.That(again.Machine.Index.LiveKeys, Is.EqualTo(1));
            Assert.That(again.Machine.Index.TryFind("session/7"u8, again.Machine.Revision, out _));
            Assert.That(again.Machine.Index.SlabBytes, Is.LessThan(running / 2));
        }
        finally
        {
            Directory.Delete(root, recursive: true);
        }
    }

    private static void Put(CheckpointDirectory store, string key) =>
        store.Apply(CommandWriter.Encode(new PutCommand(new(Encoding.ASCII.GetBytes(key), new byte[1]))));
}
