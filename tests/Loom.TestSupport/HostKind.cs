using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Loom.TestSupport;

/// <summary>
/// Each member is a .NET host that calls <c>AddLoom</c>, such as a web application. It is ready when its store has
/// applied all that was committed.
/// </summary>
internal abstract class HostKind<THost> : MemberKind<THost>
    where THost : class, IHost
{
    public override async Task<THost> StartAsync(ClusterLayout layout, string name)
    {
        THost host = Build(layout, name);
        await host.StartAsync();
        return host;
    }

    public override Task WaitUntilReadyAsync(THost member) =>
        Wait.UntilAsync(async () =>
        {
            try
            {
                await member.Services.GetRequiredService<ILoomStore>().ReadBarrierAsync();
                return true;
            }
            catch (LoomException)
            {
                return false;
            }
        });

    public override async ValueTask StopAsync(THost member)
    {
        await member.StopAsync();

        // IHost does not declare it, but both the generic host and WebApplication implement IAsyncDisposable.
        await ((IAsyncDisposable)member).DisposeAsync();
    }

    /// <summary>Builds the host of a member, without starting it.</summary>
    protected abstract THost Build(ClusterLayout layout, string name);
}
