using System.Diagnostics;
using static LoomSamples.Launcher;

namespace LoomSamples;

/// <summary>Kills the server that runs the service, and checks that another one continues its work.</summary>
internal static class Story
{
    public static async Task TellAsync(Fleet fleet)
    {
        await fleet.StartAsync();
        Invoice[] before = await fleet.GetAsync<Invoice[]>($"{fleet.Servers[0].Url}/invoices", all => all.Length >= 5);
        Server first = fleet.Servers.Single(server => server.Name == before[^1].Server);
        Say($"Billing runs on {first}. It has come to invoice {before[^1].Number}.");

        first.Kill();
        Stopwatch sinceKill = Stopwatch.StartNew();
        Say($"kill -9 {first}. The others wait for the end of its lease, at most 5 s.");

        string url = $"{fleet.Servers.First(server => server != first).Url}/invoices";
        Invoice next = (await fleet.GetAsync<Invoice[]>(url, all => all[^1].Server != first.Name))[^1];
        Say($"After {sinceKill.Elapsed.TotalSeconds:0.0} s, billing runs on {next.Server}, at invoice {next.Number}.");

        Invoice[] after = await fleet.GetAsync<Invoice[]>(url, all => all.Length >= next.Number + 5);
        Check(after.Take(before.Length).SequenceEqual(before), "The earlier invoices are unchanged.");
        Check(after.Index().All(at => at.Item.Number == at.Index + 1), $"The {after.Length} numbers have no gap.");
        Check(
            after.Zip(after.Skip(1)).All(pair => pair.First.Term <= pair.Second.Term),
            "No leader wrote after its successor had begun."
        );
    }
}
