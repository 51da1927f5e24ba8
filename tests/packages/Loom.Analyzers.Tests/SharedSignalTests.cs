using Loom.Analyzers.Tests.Support;
using NUnit.Framework;

namespace Loom.Analyzers.Tests;

/// <summary>Goal: a wait that could take the signal of another item gets a warning, and no other wait does.</summary>
internal sealed class SharedSignalTests
{
    private const string Each = """await job.FanOutAsync("all", order.Items, """;
    private const string Helper = " Task WaitAsync(string id) => job.WaitForSignalAsync<Message>(Hour, id);";
    private const string Keyless = " Task WaitAsync(string id) => job.WaitForSignalAsync<Message>(Hour);";

    [TestCase(Each + "item => job.WaitForSignalAsync<Message>(Hour), maxConcurrency: 2);")]
    [TestCase(Each + """item => job.WaitForSignalAsync<Message>(Hour, "parcel"));""")]
    [TestCase(Each + "async item => { string key = order.Id; await WaitAsync(key); });" + Helper)]
    [TestCase(Each + "WaitAsync);" + Keyless)]
    [TestCase(
        Each + """item => job.RaceAsync(item, () => WaitAsync(item), () => PauseAsync(job, $"p{item}")));""" + Keyless
    )]
    [TestCase("await Task.WhenAll(order.Items.Select(item => WaitAsync(item)));" + Keyless)]
    public async Task A_wait_with_one_key_for_all_items_gets_a_warning(string body) =>
        Assert.That(await Snippet.Of(body).FindingsAsync(), Is.EqualTo("warning 31"));

    [TestCase(Each + "WaitAsync, maxConcurrency: 1);" + Keyless)]
    [TestCase(Each + "WaitAsync);" + Helper)]
    [TestCase(Each + """async item => { string key = $"{order.Id}-{item}"; await WaitAsync(key); });""" + Helper)]
    [TestCase(Each + "async item => await WaitAsync(await PayAsync(job, item)));" + Helper)]
    [TestCase("foreach (string item in order.Items) { await WaitAsync(item); }" + Keyless)]
    public async Task A_wait_with_its_own_key_or_its_own_turn_gets_no_finding(string body) =>
        Assert.That(await Snippet.Of(body).AnalyzeAsync(), Is.Empty);
}
