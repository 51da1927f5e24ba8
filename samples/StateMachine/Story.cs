using System.Net;
using static LoomSamples.Launcher;

namespace LoomSamples;

/// <summary>Log indexes: of the checkpoint that a server opened, of its newest one, and of the snapshot that it got.</summary>
internal sealed record Progress(long OpenedAt, long CheckpointAt, long InstalledAt);

/// <summary>Kills one server four times, does more harm to its files each time, and checks that no booking is lost.</summary>
internal sealed class Story(Fleet fleet)
{
    private readonly Dictionary<int, string> booked = [];
    private readonly Server east = fleet.Servers[0];
    private readonly Server west = fleet.Servers[1];
    private readonly Server south = fleet.Servers[2];

    private string Files => Path.Combine(fleet.DirectoryOf(south), "seats");

    public static async Task TellAsync(Fleet fleet)
    {
        await fleet.StartAsync();
        Story story = new(fleet);
        await story.BookOneSeatTwiceAsync();
        await story.RestartAsync();
        await story.DamageCheckpointAsync();
        await story.LoseCheckpointsAsync();
    }

    private async Task BookOneSeatTwiceAsync()
    {
        await BookAsync();
        (HttpStatusCode status, _) = await fleet.SendAsync(HttpMethod.Put, $"{west.Url}/seats/1/late");
        Check(status == HttpStatusCode.Conflict, $"Seat 1 was booked in {east}, so {west} refuses it.");
        (status, _) = await fleet.SendAsync(HttpMethod.Put, $"{west.Url}/seats/0/lost");
        Check(status == HttpStatusCode.BadRequest, "A seat that does not exist is refused, and stops no server.");
    }

    private async Task RestartAsync()
    {
        long checkpoint = await BookUntilCheckpointsAsync(1);
        Progress after = await KillAndStartAsync("Its files stay as they are.", () => { });
        Check(after.OpenedAt >= checkpoint, $"It has opened its checkpoint of entry {after.OpenedAt}.");
    }

    private async Task DamageCheckpointAsync()
    {
        await BookUntilCheckpointsAsync(2);
        string damaged = "";
        Progress after = await KillAndStartAsync("Its newest checkpoint is damaged.", () =>
            File.AppendAllText(damaged = Directory.GetFiles(Files).Max()!, "damage")
        );
        Check(
            after.OpenedAt > 0 && !damaged.EndsWith($"{after.OpenedAt:D20}", StringComparison.Ordinal),
            $"It has opened the checkpoint before, of entry {after.OpenedAt}."
        );
    }

    private async Task LoseCheckpointsAsync()
    {
        // Only now is the start of the log surely gone, so that a replay cannot help.
        await BookUntilCheckpointsAsync(3);
        Progress after = await KillAndStartAsync("All its checkpoints are deleted.", () =>
            Directory.Delete(Files, true)
        );
        Check(after.InstalledAt > 0, $"It has got a snapshot of entry {after.InstalledAt} from another server.");

        Progress later = await KillAndStartAsync("Its files stay as they are.", () => { });
        Check(later.OpenedAt >= after.InstalledAt, "That snapshot was durable.");
    }

    private async Task<Progress> KillAndStartAsync(string what, Action harm)
    {
        south.Kill();
        harm();
        Say($"kill -9 {south}. {what} A guest books a seat, and {south} starts again.");
        await BookAsync();
        await fleet.StartAsync(south);

        Dictionary<int, string> seats = await fleet.GetAsync<Dictionary<int, string>>($"{south.Url}/seats");
        Check(seats.Count == booked.Count && !seats.Except(booked).Any(), $"It has all {booked.Count} bookings.");
        return await ProgressAsync();
    }

    /// <summary>Books seats until the server south has taken so many new checkpoints. Returns the index of the last.</summary>
    private async Task<long> BookUntilCheckpointsAsync(int count)
    {
        HashSet<long> seen = [(await ProgressAsync()).CheckpointAt];
        while (seen.Count <= count)
        {
            await BookAsync();
            seen.Add((await ProgressAsync()).CheckpointAt);
        }

        return seen.Max();
    }

    private Task BookAsync()
    {
        int seat = booked.Count + 1;
        booked[seat] = $"guest-{seat}";
        return fleet.PutAsync($"{east.Url}/seats/{seat}/{booked[seat]}", body: "");
    }

    private Task<Progress> ProgressAsync() => fleet.GetAsync<Progress>($"{south.Url}/progress");
}
