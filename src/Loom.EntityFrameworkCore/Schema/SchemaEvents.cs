using Microsoft.Extensions.Logging;

namespace Loom.EntityFrameworkCore.Schema;

/// <summary>The ids of the log events about changes of a model (docs/reference/logging.md).</summary>
internal static class SchemaEvents
{
    public static readonly EventId BackfillDone = new(30200, nameof(BackfillDone));

    public static readonly EventId ModelUpkeepFailed = new(30201, nameof(ModelUpkeepFailed));
}
