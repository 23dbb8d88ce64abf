// The Topics view: the active topics, and how far their subscribers lag behind.

import {runningNodesOf} from "./actors.js";
import {ApiError, fetchView, onDemand, queryEach} from "./api.js";
import {byId, setText, setTextOrHide} from "./dom.js";
import {compareNames, describeFailures, formatCount, formatDuration, pluralize} from "./format.js";
import {createTable, numberColumn} from "./table.js";

const topicService = "troupe.Topic";

const topicLink = name => ({text: name || "(empty name)", route: ["actor", topicService, name]});
const describeLag = ({lagMessages = 0, lagMicros} = {}) =>
  lagMessages ? {text: `${pluralize(lagMessages, "message")}, ${formatDuration(lagMicros)}`, status: "warn"} : "none";

const showTopics = createTable(byId("topics-table"), {
  caption: "Topics",
  keyOf: topic => `${topic.node} ${topic.name}`,
  emptyText: "No topic is active.",
  pageSize: 20,
  columns: [
    {title: "Topic", className: "long", content: topic => topicLink(topic.name)},
    numberColumn("Retained messages", topic => formatCount(topic.messages)),
    numberColumn("Subscribers", topic => formatCount(topic.subscriberCount)),
    {title: "Largest lag", content: topic => describeLag(topic.subscribers[0])},
    {title: "Node", content: topic => topic.node},
  ],
});
const showSubscribers = createTable(byId("subscribers-table"), {
  caption: "Subscribers",
  keyOf: subscriber => subscriber.key,
  emptyText: "No topic has a subscriber.",
  pageSize: 20,
  columns: [
    {title: "Subscriber", className: "long", content: subscriber => subscriber.name},
    {title: "Topic", className: "long", content: subscriber => topicLink(subscriber.topic)},
    {title: "Lag", content: describeLag},
  ],
});

async function fetchTopics(summary) {
  if (!summary.services.some(({name}) => name === topicService)) return {responses: [], failures: []};
  const nodes = runningNodesOf(await fetchView("service", {service: topicService}));
  if (!nodes.length) throw new ApiError("unavailable", `${topicService} has no running replica`);
  return queryEach("topics", nodes, {});
}

export const refresh = onDemand(async ({summary, isCurrent}) => {
  const {responses, failures} = await fetchTopics(summary);
  if (!isCurrent()) return;
  const lagOf = topic => topic.subscribers[0]?.lagMessages ?? 0;
  const topics = responses
    .flatMap(([node, response]) => response.topics.map(topic => ({...topic, node})))
    .sort((a, b) => lagOf(b) - lagOf(a) || b.subscriberCount - a.subscriberCount || compareNames(a.name, b.name));
  const total = responses.reduce((sum, [, response]) => sum + Number(response.total), 0);
  setText(
    byId("topics-summary"),
    responses.length + failures.length
      ? `${topics.length} of ${pluralize(total, "active topic")}, with up to 20 subscribers of each, the largest lag first. ` +
          "The lag counts the messages that have not been sent to a subscriber, because it has not read the earlier ones."
      : "No node hosts topics.",
  );
  setTextOrHide(byId("topics-missing"), describeFailures(failures));
  showTopics(topics);
  showSubscribers(
    topics
      .flatMap(({name, subscribers}) =>
        subscribers.map((subscriber, i) => ({...subscriber, topic: name, key: `${i} ${name}`})),
      )
      .sort((a, b) => b.lagMessages - a.lagMessages),
  );
});
