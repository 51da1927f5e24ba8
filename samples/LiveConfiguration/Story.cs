using static LoomSamples.Launcher;

namespace LoomSamples;

/// <summary>Changes settings through one server, and checks that the others follow without a restart.</summary>
internal static class Story
{
    public static async Task TellAsync(Fleet fleet)
    {
        (Server east, Server west, Server south) = (fleet.Servers[0], fleet.Servers[1], fleet.Servers[2]);
        await fleet.StartAsync();
        await ExpectAsync(fleet, new Offer(), east, west, south);

        Say("An operator starts a sale through east.");
        Offer sale = new() { Banner = "Spring sale", Percent = 10 };
        await fleet.PutAsync($"{east.Url}/offer", sale);
        await ExpectAsync(fleet, sale, east, west, south);

        Say("kill -9 east. The operator changes the offer through west.");
        east.Kill();
        Offer lastDay = new() { Banner = "Last day", Percent = 30 };
        await fleet.PutAsync($"{west.Url}/offer", lastDay);
        await ExpectAsync(fleet, lastDay, west, south);

        Say("east starts again, and learns what it has missed.");
        await fleet.StartAsync(east);
        await ExpectAsync(fleet, lastDay, east);

        Say("The operator deletes the settings through south. The defaults hold again.");
        await fleet.SendAsync(HttpMethod.Delete, $"{south.Url}/offer");
        await ExpectAsync(fleet, new Offer(), east, west, south);
    }

    /// <summary>Each server reads its own replica, so it may show a change a moment later than another.</summary>
    private static async Task ExpectAsync(Fleet fleet, Offer wanted, params Server[] servers)
    {
        await Task.WhenAll(
            servers.Select(server => fleet.GetAsync<Offer>($"{server.Url}/offer", seen => seen == wanted))
        );
        Say($"  ok: \"{wanted.Banner}\", {wanted.Percent} % off, on {string.Join<Server>(", ", servers)}.");
    }
}
