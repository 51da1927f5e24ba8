using System.Text;
using Loom.Store.Events;
using Microsoft.Extensions.Logging;
using NUnit.Framework;

namespace Loom.Store.Tests.Events;

/// <summary>What a bounded journal keeps, and what it gives up.</summary>
internal sealed class EventJournalTests
{
    [Test]
    public void Floods_do_not_push_out_a_rare_event()
    {
        EventJournal journal = new(new Clock());
        journal.Add(LogLevel.Information, new EventId(1), "the election");
        for (int i = 0; i < 4000; i++)
        {
            journal.Add(LogLevel.Warning, new EventId(2 + (i % 8)), $"flood {i}");
        }

        List<KeptEvent> kept = journal.Since(default);
        Assert.That(kept, Has.Count.EqualTo(EventJournal.Slots));
        Assert.That((kept[0].Text, kept[^1].Text), Is.EqualTo(("the election", "flood 3999")));
    }

    [Test]
    public void One_id_keeps_only_its_newest_events()
    {
        EventJournal journal = new(new Clock());
        for (int i = 0; i < 300; i++)
        {
            journal.Add(LogLevel.Warning, new EventId(1), $"{i}");
        }

        Assert.That(
            journal.Since(default).Select(e => e.Text),
            Is.EqualTo(Enumerable.Range(100, 200).Select(i => $"{i}"))
        );
    }

    [Test]
    public void An_event_older_than_a_day_goes_before_a_frequent_one()
    {
        Clock clock = new();
        EventJournal journal = new(clock);
        journal.Add(LogLevel.Information, new EventId(1), "old");
        clock.Now += TimeSpan.FromHours(25);
        for (int i = 0; i < EventJournal.Slots; i++)
        {
            journal.Add(LogLevel.Warning, new EventId(2 + (i % 8)), $"{i}");
        }

        Assert.That(journal.Since(default)[0].Text, Is.EqualTo("0"));
    }

    [Test]
    public void A_long_text_becomes_one_line_that_its_slot_holds()
    {
        EventJournal journal = new(new Clock());
        journal.Add(LogLevel.Error, new EventId(7, "Seven"), "a\nb" + new string('€', 500));
        KeptEvent kept = journal.Since(default).Single();
        byte[] slot = new byte[KeptEvent.SlotBytes];
        kept.Write(slot);

        Assert.That(kept.Text, Does.StartWith("a b€").And.EndWith("€ …"));
        Assert.That(Encoding.UTF8.GetByteCount(kept.Text), Is.LessThanOrEqualTo(440));
        Assert.That(KeptEvent.Read(slot), Is.EqualTo(kept));
        slot[100] ^= 1;
        Assert.That(KeptEvent.Read(slot), Is.Null);
    }

    [Test]
    public void The_message_of_an_unknown_exception_stays_out_of_the_journal()
    {
        EventJournal journal = new(new Clock());
        using RecordedLog host = new(LogLevel.Debug);
        using JournalLog logs = new(journal, host);
        ILogger log = logs.CreateLogger("Loom.Store");

        log.Log(LogLevel.Error, new EventId(1), "failed", new KeyNotFoundException("secret/key"), (text, _) => text);
        log.Log(LogLevel.Debug, new EventId(2), "detail", null, (text, _) => text);

        Assert.That(journal.Since(default).Single().Text, Is.EqualTo("failed (KeyNotFoundException)"));
        Assert.That(host.Lines.Single(), Is.EqualTo("detail"));
    }

    private sealed class Clock : TimeProvider
    {
        public DateTimeOffset Now { get; set; } = DateTimeOffset.UnixEpoch;

        public override DateTimeOffset GetUtcNow() => Now;
    }
}
