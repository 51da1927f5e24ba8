using System.Text;
using System.Text.Json;
using Loom.Server.Metrics;
using Loom.Shared;
using Loom.Store;

namespace Loom.Server.Hosting;

/// <summary>Answers the doctor's questions about the client port. The store answers all others itself.</summary>
internal sealed class PortAnswers(ILoomStore store, NodeMetrics metrics) : IDisposable
{
    private readonly List<IDisposable> answers = [];

    /// <summary>To be called once, when the store is open.</summary>
    public void Start(Func<PortFacts> facts)
    {
        try
        {
            Answer(DoctorQuestions.Port, () =>
                JsonSerializer.SerializeToUtf8Bytes(facts(), FactsJson.Default.PortFacts)
            );
            Answer(DoctorQuestions.Metrics, () => Encoding.UTF8.GetBytes(metrics.Text()));
        }
        catch (InvalidOperationException)
        {
            // In tests, two hosts may serve one replica. The first one answers.
        }
    }

    public void Dispose() => answers.ForEach(answer => answer.Dispose());

    private void Answer(string topic, Func<byte[]> answer) =>
        answers.Add(store.Cluster.Questions.Answer(topic, (_, _) => ValueTask.FromResult(answer())));
}
