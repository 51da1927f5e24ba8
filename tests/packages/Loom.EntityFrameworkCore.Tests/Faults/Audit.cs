using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests.Faults;

/// <summary>Checks that the answers of the calls explain the marks, and that the marks explain all other rows and the jobs.</summary>
internal static class Audit
{
    public static void Check(Call[] calls, Contents contents)
    {
        ILookup<Work, Books.Mark> marks = contents.Marks.ToLookup(mark => mark.Work);
        Dictionary<string, long> counters = contents.Counters.ToDictionary(one => one.Id, one => one.Value);
        using (Assert.EnterMultipleScope())
        {
            CheckAnswers(calls, contents.Marks);
            CheckFamilies(marks, contents);
            CheckCounts(calls, counters);
            Same(
                "balances and versions",
                contents.Accounts.Select(one => (one.Id, one.Balance, one.Version)),
                from id in Enumerable.Range(1, Books.AccountCount)
                let received = marks[Work.Transfer].Count(mark => mark.Payee == id)
                let paid = marks[Work.Transfer].Count(mark => mark.Subject == id)
                select (id, received - paid, received + paid)
            );
            Same(
                "invoice numbers",
                marks[Work.Invoice].Select(mark => (int)mark.Subject),
                Enumerable.Range(1, (int)counters[Books.InvoiceCounter])
            );
        }
    }

    private static void CheckAnswers(Call[] calls, Books.Mark[] marks)
    {
        HashSet<string> applied = [.. marks.Select(mark => mark.Call)];
        Same(
            "marks",
            marks.Select(mark => mark.Call),
            from call in calls
            where call.Work != Work.Count
            where call.Outcome == Outcome.Acknowledged || (call.Outcome == Outcome.Unknown && applied.Contains(call.Id))
            select call.Id
        );
    }

    private static void CheckFamilies(ILookup<Work, Books.Mark> marks, Contents contents)
    {
        Same("jobs", contents.Jobs.Select(job => job.Call), marks[Work.AddFamily].Select(mark => mark.Call));

        // A job has the id that its parent got. So an id that was given twice, or a parent deleted twice, shows here.
        HashSet<long> deleted = [.. marks[Work.DeleteFamily].Select(mark => mark.Subject)];
        Same(
            "ids of present and deleted parents",
            contents.Parents.Select(one => one.Id).Concat(marks[Work.DeleteFamily].Select(mark => mark.Subject)),
            contents.Jobs.Select(job => job.ParentId).Distinct()
        );
        (string Call, long ParentId)[] living =
        [
            .. contents.Jobs.Where(job => !deleted.Contains(job.ParentId)).Select(job => (job.Call, job.ParentId)),
        ];
        Same("parents", contents.Parents.Select(one => (one.Call, one.Id)), living);
        Assert.That(
            contents.Children.Select(one => one.ParentId).Except(contents.Parents.Select(one => one.Id)),
            Is.Empty,
            "These parents have left orphans."
        );
        Same(
            "children",
            contents.Children.Select(one => (one.Call, one.ParentId)),
            [
                .. living,
                .. living,
                .. marks[Work.AddChild]
                    .Where(mark => !deleted.Contains(mark.Subject))
                    .Select(mark => (mark.Call, mark.Subject)),
            ]
        );
    }

    private static void CheckCounts(Call[] calls, Dictionary<string, long> counters)
    {
        long sum = 0;
        foreach (IGrouping<string, Call> own in calls.Where(one => one.Work == Work.Count).GroupBy(one => one.Process))
        {
            long least = own.Count(call => call.Outcome == Outcome.Acknowledged);
            long most = own.Count(call => call.Outcome != Outcome.Refused);
            Assert.That(counters[own.Key], Is.InRange(least, most), $"The counter of {own.Key}");
            sum += counters[own.Key];
        }

        Assert.That(counters[Books.SharedCounter], Is.EqualTo(sum), "The shared counter");
    }

    /// <summary>Compares without order, and names only the items that differ.</summary>
    private static void Same<T>(string what, IEnumerable<T> stored, IEnumerable<T> expected)
        where T : notnull =>
        Assert.That(
            stored
                .Select(item => (Item: item, Count: 1))
                .Concat(expected.Select(item => (Item: item, Count: -1)))
                .AggregateBy(one => one.Item, 0, (surplus, one) => surplus + one.Count)
                .Where(one => one.Value != 0),
            Is.Empty,
            $"These {what} are stored too often (above 0) or are missing (below 0)."
        );
}
