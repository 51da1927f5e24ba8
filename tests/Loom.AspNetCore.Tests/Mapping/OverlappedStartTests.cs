using System.Net;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace Loom.AspNetCore.Tests.Mapping;

/// <summary>Goal: an orchestrator neither kills nor uses an application that waits for its data directory.</summary>
[TestFixture]
internal sealed class OverlappedStartTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task An_application_lives_and_is_not_ready_until_the_old_process_has_released_the_directory()
    {
        await using WebMember member = new();
        await using LoomStore old = await LoomStore.OpenAsync(
            new LoomOptions { DataDirectory = Path.Combine(member.Folder, "data") }
        );
        await old.PutAsync("k"u8.ToArray(), "from the old one"u8.ToArray());
        member.AddLoom().AddClientEndpoint();
        member.App.MapLoom();
        await member.App.StartAsync();
        Assert.That((await member.AskAsync(member.Client + "/livez")).Status, Is.EqualTo(HttpStatusCode.OK));
        foreach (string path in (string[])["/readyz", "/health", "/lb/read", "/lb/write", "/lb/leader"])
        {
            Assert.That(
                (await member.AskAsync(member.Client + path)).Status,
                Is.EqualTo(HttpStatusCode.ServiceUnavailable),
                path
            );
        }

        await old.DisposeAsync();
        using CancellationTokenSource limit = new(WebMember.Timeout);
        while ((await member.AskAsync(member.Client + "/readyz")).Status != HttpStatusCode.OK)
        {
            await Task.Delay(20, limit.Token);
        }

        Assert.That(await member.LoomAsync("get", "k"), Does.Contain("from the old one"));
    }
}
