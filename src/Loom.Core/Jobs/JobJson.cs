using System.Text.Json.Serialization;

namespace Loom.Store.Jobs;

/// <summary>The stored form of jobs and schedules. Fields may be added; readers skip those they do not know.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
    IgnoreReadOnlyProperties = true
)]
[JsonSerializable(typeof(JobRecord))]
[JsonSerializable(typeof(JobSchedule))]
internal sealed partial class JobJson : JsonSerializerContext;
