using Microsoft.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Services;

/// <summary>Retries work that was certainly not applied. An unknown outcome is thrown, so that no write is applied twice.</summary>
internal sealed class RetryingStrategy(
    ExecutionStrategyDependencies dependencies,
    int maxRetryCount,
    TimeSpan maxRetryDelay
) : ExecutionStrategy(dependencies, maxRetryCount, maxRetryDelay)
{
    protected override bool ShouldRetryOn(Exception exception) => exception is LoomDbException { IsTransient: true };
}
