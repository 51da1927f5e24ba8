using System.Text.Json.Serialization;

namespace Loom.Jobs;

/// <summary>What a queue stores as JSON. Fields may be added; readers skip those they do not know.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
    IgnoreReadOnlyProperties = true
)]
[JsonSerializable(typeof(JobFailure[]))]
[JsonSerializable(typeof(JobSchedule))]
[JsonSerializable(typeof(JobWorkerInfo))]
internal sealed partial class JobJson : JsonSerializerContext;
