using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Loom.Extensions.DataProtection;

/// <summary>Recognizes the read with which Data Protection preloads its key ring when the host starts.</summary>
/// <remarks>
/// That read comes before the web server listens, so it must not wait for a store that loads. It may fail, because
/// Data Protection then reads the ring at its first use. This service starts just before that of Data Protection.
/// </remarks>
internal sealed class KeyRingPreload : IHostedService
{
    private bool isNext;

    public static KeyRingPreload AddTo(IServiceCollection services)
    {
        KeyRingPreload preload = new();
        ServiceDescriptor? theirs = services.FirstOrDefault(service =>
            service.ServiceType == typeof(IHostedService)
            && service.ImplementationType?.Assembly == typeof(DataProtectionOptions).Assembly
        );
        if (theirs is not null)
        {
            services.Insert(services.IndexOf(theirs), ServiceDescriptor.Singleton<IHostedService>(preload));
        }

        return preload;
    }

    /// <summary>Returns true once, for the first read after this service has started.</summary>
    public bool TryTake() => Interlocked.Exchange(ref isNext, false);

    public Task StartAsync(CancellationToken cancellationToken)
    {
        Volatile.Write(ref isNext, true);
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
