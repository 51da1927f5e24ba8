using Microsoft.Extensions.Logging;

namespace Loom.EntityFrameworkCore.Services;

/// <summary>The ids of the provider's log events (docs/reference/logging.md). EF Core leaves those from 30000 on to providers.</summary>
internal static class ProviderEvents
{
    public static readonly EventId MigrationClassesSkipped = new(30000, nameof(MigrationClassesSkipped));
    public static readonly EventId CopyIncomplete = new(30100, nameof(CopyIncomplete));
}
