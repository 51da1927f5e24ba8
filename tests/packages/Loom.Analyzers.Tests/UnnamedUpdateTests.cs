using Loom.Analyzers.Tests.Support;
using NUnit.Framework;

namespace Loom.Analyzers.Tests;

/// <summary>Goal: an update in steps without a name gets one compile error, whose advice works.</summary>
internal sealed class UnnamedUpdateTests
{
    [TestCase("s => s.Count--")]
    [TestCase("s => { s.Count--; return s; }")]
    [TestCase("(key, s) => new Shelf { Count = s.Count - 1 }")]
    [TestCase("s => s.Sell(), cancellationToken: CancellationToken.None")]
    public async Task The_error_asks_for_a_name_which_runs_once(string arguments)
    {
        Source wrong = Stock.Run($"await shelves.UpdateInStepsAsync({arguments});");
        Source right = Stock.Run(
            $$"""foreach (int request in new[] { 1, 1, 2 }) await shelves.UpdateInStepsAsync({{arguments}}, name: $"sell-{request}");""",
            """(await shelves.GetAsync("apple"))!.Count"""
        );

        Assert.That(await wrong.CompilerErrorsAsync(), Has.Exactly(1).Items.And.All.Contain("it needs a name"));
        Assert.That(await right.RunAsync(), Is.EqualTo(3));
    }
}
